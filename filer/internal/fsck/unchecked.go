package fsck

import (
	"context"
	"time"

	"weed/filer/store"
	"weed/internal/meta/kv/raw"
)

// Masters miss only the volumes that they have on record. So nobody knows whether all chunks exist when metadata gets other masters, or is
// restored from an incomplete point. Such metadata has raw.SettingUnchecked, and status warns until a run has compared it with the volumes.

// Unchecked returns the version of the mark of an unchecked store, or 0. Call it before LostFiles, which then includes what was found.
func Unchecked(ctx context.Context, s store.Store) (store.Version, error) {
	marked, version, err := readNumber(ctx, s, raw.SettingUnchecked)
	if marked == 0 {
		version = 0
	}
	return version, err
}

// rememberChecked follows a complete run that has begun with a mark. It fails if the store was marked again since then.
func (v *Run) rememberChecked(ctx context.Context, mark store.Version) error {
	// New masters don't know of a volume server that has not started yet. The mark stays, so that a later run corrects the count.
	if v.lostFiles > 0 {
		return nil
	}
	_, err := v.checker.Store.SetSetting(ctx, raw.SettingUnchecked, mark, []byte("0"))
	return err
}

// isOutdated reports whether another server has found the store complete during this automatic run. The operator may have deleted the lost
// files meanwhile, and without the mark no later run would correct their count.
func (v *Run) isOutdated(ctx context.Context, mark store.Version) bool {
	if !v.isAutomatic || mark == 0 {
		return false
	}
	now, err := Unchecked(ctx, v.checker.Store)
	return err == nil && now == 0
}

// A server may return after days, and its files must not count as lost for as long again. So a pause grows only to the larger of these bounds.
const (
	longestPause   = time.Hour
	longestInRests = 16 // see restShare
)

// A recheckSchedule doubles the pause between the automatic runs for one mark, because a real loss lasts until an operator acts.
type recheckSchedule struct {
	mark  store.Version
	pause time.Duration
	next  time.Time
}

func (r *recheckSchedule) isDue(ctx context.Context, s store.Store) bool {
	mark, err := Unchecked(ctx, s)
	if err != nil {
		return false
	}
	if mark != r.mark {
		*r = recheckSchedule{mark: mark}
	}
	if mark == 0 || time.Now().Before(r.next) {
		return false
	}
	_, err = s.List(ctx, "/", store.ListOptions{Limit: 1}) // this fails until a restore has ended
	return err == nil
}

// postpone follows each automatic run. A run for another reason does not double the pause.
func (r *recheckSchedule) postpone(least time.Duration) {
	if now := time.Now(); r.mark != 0 && !now.Before(r.next) {
		r.pause = min(max(2*r.pause, least), max(longestPause, longestInRests*least))
		r.next = now.Add(r.pause)
	}
}
