package fsck

import (
	"context"
	"strconv"

	"weed/filer/store"
	"weed/internal/meta/kv/raw"
)

// LostFiles returns how many files and objects the last run has found without their chunks.
func LostFiles(ctx context.Context, s store.Store) (uint64, store.Version, error) {
	return readNumber(ctx, s, raw.SettingLost)
}

// rememberLost saves the count of this run. A run that has not seen everything may only raise the count, and ends no warning.
func (v *Run) rememberLost(ctx context.Context, skipped uint64, unchecked store.Version) {
	if v.isOutdated(ctx, unchecked) {
		return
	}
	known, version, err := LostFiles(ctx, v.checker.Store)
	if err == nil && (v.lostFiles > known || v.lostFiles < known && v.result.Failures == 0) {
		_, err = v.checker.Store.SetSetting(ctx, raw.SettingLost, version, strconv.AppendUint(nil, v.lostFiles, 10))
	}
	if err == nil && skipped != 0 && v.result.Failures == 0 {
		err = v.rememberJudged(ctx, skipped)
	}
	if err == nil && unchecked != 0 && v.result.Failures == 0 {
		err = v.rememberChecked(ctx, unchecked)
	}
	if err != nil && ctx.Err() == nil {
		v.checker.Log.Warn("the result of a check was not saved, so weed status does not show it", "lost", v.lostFiles, "error", err)
	}
}
