package fsck

import (
	"context"
	"strconv"

	"weed/filer/store"
)

// lostSetting holds, in decimal, how many files and objects the last run has found without their chunks. No volume server knows of that
// loss, so the metadata store remembers it. Earlier releases ignore the setting.
const lostSetting = "lost"

// LostFiles returns how many files and objects the last run has found without their chunks.
func LostFiles(ctx context.Context, s store.Store) (uint64, store.Version, error) {
	text, version, err := s.Setting(ctx, lostSetting)
	count, _ := strconv.ParseUint(string(text), 10, 64) // a store that has never lost a file has no such setting
	return count, version, err
}

// rememberLost saves the count of this run. A run that has not seen everything may only raise the count.
func (v *Run) rememberLost(ctx context.Context) {
	known, version, err := LostFiles(ctx, v.checker.Store)
	if err == nil && (v.lostFiles > known || v.lostFiles < known && v.result.Failures == 0) {
		_, err = v.checker.Store.SetSetting(ctx, lostSetting, version, strconv.AppendUint(nil, v.lostFiles, 10))
	}
	if err != nil && ctx.Err() == nil {
		v.checker.Log.Warn("the result of a check was not saved, so weed status does not show it", "lost", v.lostFiles, "error", err)
	}
}
