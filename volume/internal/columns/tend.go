package columns

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/erasure/stripe"
	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/replica"
)

const (
	// longestRetry is the longest pause between the comparisons of a column that lacks something.
	longestRetry = 10 * time.Minute
	// comparedAtOnce bounds the comparisons that no master or scrub has asked for.
	comparedAtOnce = 2
	// maxSuspects bounds the reported fragments that wait in one column. The scrub finds the rest.
	maxSuspects = 256
)

// state is what is known of a column since it was opened. Its zero value asks for a comparison: the disk may be an old snapshot, or may
// have lost writes that were not synced.
type state struct {
	lacking   int        // see stripe.Result
	suspects  []blob.Key // that readers have reported
	compared  bool       // with all other columns, and no reader has missed a key since
	announced bool       // see announce
	tending   bool
	retryAt   time.Time
	wait      time.Duration
}

func (w *Worker) edit(v *replica.Volume, change func(*state)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.states[v] == nil {
		w.states[v] = new(state)
	}
	change(w.states[v])
}

// Gaps returns what a volume is known to lack, if it is a column. It does not touch the disk.
func (w *Worker) Gaps(v *replica.Volume) wire.ColumnGaps {
	stored := v.ColumnState()
	if stored == nil {
		return wire.ColumnGaps{}
	}
	var missing int
	w.edit(v, func(s *state) { missing = s.lacking })
	// A key that k columns list counts twice. It awaits its repair, but their fragments may be damaged, and then its stripe is lost.
	gaps := wire.ColumnGaps{Lacking: uint32(missing + w.damage.CountDamaged(v)), Skipped: uint32(len(stored.Skipped))}
	for _, key := range stored.Skipped {
		const prime = 16777619
		gaps.SkippedSum = gaps.SkippedSum*prime + uint32(key)
	}
	if hasLostKeys(v) {
		gaps.Lacking = max(gaps.Lacking, 1)
	}
	return gaps
}

// Suspect serves wire.PathColumnSuspect. The column looks for itself, because the reader may only have been impatient.
func (w *Worker) Suspect(fid blob.FileID) error {
	v, ok := w.node.Store.Volume(fid.Volume)
	if !ok || v.ColumnState() == nil {
		return stripe.ErrOtherColumn
	}
	_, live := v.SizeOf(fid.Key)
	w.edit(v, func(s *state) {
		if !live {
			s.compared, s.retryAt = false, time.Time{}
		} else if len(s.suspects) < maxSuspects && !slices.Contains(s.suspects, fid.Key) {
			s.suspects = append(s.suspects, fid.Key)
		}
	})
	return nil
}

// Run checks reported fragments, and compares the columns that may lack something, until ctx ends.
func (w *Worker) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	slots := semaphore.NewWeighted(comparedAtOnce)
	for pause.For(ctx, w.pulse) {
		for _, v := range w.due() {
			if slots.Acquire(ctx, 1) != nil {
				return
			}
			running.Go(func() {
				release := sync.OnceFunc(func() { slots.Release(1) })
				defer release()
				defer context.AfterFunc(v.Disabled(), release)() // a disk that hangs must not hold up the others
				w.tend(ctx, v)
			})
		}
	}
}

// due returns the columns that need tend, and forgets those that are gone. Heartbeats ask for the gaps of each column, so each has a state.
func (w *Worker) due() (all []*replica.Volume) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for v, s := range w.states {
		if now, _ := w.node.Store.Volume(v.ID()); now != v || v.ColumnState() == nil {
			delete(w.states, v)
		} else if !s.tending && v.Unwritable() == nil && (len(s.suspects) > 0 || s.needsComparison(v)) {
			s.tending, all = true, append(all, v)
		}
	}
	return all
}

func (s *state) needsComparison(v *replica.Volume) bool {
	c := v.ColumnState()
	return c != nil && (!s.compared || s.lacking > 0 || len(c.Skipped) > 0) && !time.Now().Before(s.retryAt)
}

func (w *Worker) tend(ctx context.Context, v *replica.Volume) {
	defer w.edit(v, func(s *state) { s.tending = false })
	var suspects []blob.Key
	var compare bool
	w.edit(v, func(s *state) {
		suspects, s.suspects, compare = s.suspects, nil, s.needsComparison(v)
		if compare { // first, so that a report during the comparison asks for another
			s.wait = min(max(2*s.wait, w.pulse), longestRetry)
			s.compared, s.retryAt = true, time.Now().Add(s.wait)
		}
	})
	for _, key := range suspects {
		_, _ = w.Open(ctx, nameOf(v.ID(), v.Column()), key, iosched.Repair, false) // it notes the damage
	}
	if !compare {
		return
	}
	if err := w.compare(ctx, v); err != nil {
		w.node.Log.Debug("a column can't be compared with its set yet", "volume", v.ID(), "error", err)
		w.edit(v, func(s *state) { s.compared = false })
	} else if w.Gaps(v) == (wire.ColumnGaps{}) {
		w.edit(v, func(s *state) { s.wait = 0 })
	}
}
