package vacuum

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/master/internal/async"
	"weed/master/internal/compaction"
	"weed/master/internal/node"
	"weed/master/internal/redundancy"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

const (
	// VacuumRetry is the delay before a failed vacuum is retried automatically.
	VacuumRetry = 10 * time.Minute
	// followRetry is the delay for a volume of which only some copies are compacted. It also applies to a volume that lacked free space,
	// because space may have been freed.
	followRetry = 10 * time.Second
	// reportTimeout bounds how long a manual vacuum waits for reports.
	reportTimeout = 3 * time.Second
)

// littleGarbageError says that a volume was skipped because it has little garbage.
type littleGarbageError struct{ share, threshold float64 }

func (e *littleGarbageError) Error() string {
	return fmt.Sprintf("%.3g%% of it is garbage, less than the threshold of %.3g%%", 100*e.share, 100*e.threshold)
}

// vacuum compacts these volumes among all, and returns when it is done:
//   - volumes whose share of garbage has reached the threshold
//   - volumes whose compaction gives a full disk free space again
//   - volumes with copies that missed a compaction, for example because their server was down
//
// The disks of the primaries work in parallel, each on one volume at a time. The smallest copies come first, because each frees space for
// the next. passed is called, concurrently, for each volume that is skipped or fails.
func (vc *Controller) vacuum(threshold float64, all []compaction.Volume, passed func(compaction.Volume, error)) {
	urgent := vc.urgent(all)
	type disk struct {
		server string
		number int
	}
	byDisk := map[disk][]compaction.Volume{}
	for _, at := range all {
		switch {
		case !at.Lags && at.Share() < threshold && !urgent[at.ID]:
			passed(at, &littleGarbageError{at.Share(), threshold})
		case !at.Complete, at.Short && (at.Coded || !vc.runner.IsStarved(at.ID) && !urgent[at.ID]): // a full disk is worse than a long catch-up
			passed(at, compaction.ErrAway)
		default:
			here := disk{at.Primary, at.Disk}
			byDisk[here] = append(byDisk[here], at)
		}
	}
	disks := slices.Collect(maps.Values(byDisk))
	async.Each(vc.term.Clock, len(disks), func(i int) {
		slices.SortStableFunc(disks[i], func(a, b compaction.Volume) int { return cmp.Compare(a.CopyBytes, b.CopyBytes) })
		for _, at := range disks[i] {
			if err := vc.runner.Vacuum(at); err != nil {
				passed(at, err)
			}
		}
	})
}

// compaction.Volume returns the volumes of a walk that a vacuum would shrink, or that have lagging copies.
func (vc *Controller) garbage(over term.Walk) (all []compaction.Volume) {
	over(func(s topology.ServerStatus) {
		for i := range s.Volumes {
			info := &s.Volumes[i]
			v, ok := vc.term.VolumeOrColumn(blob.VolumeID(info.ID))
			if !ok || !node.Served(v) || string(v.Primary) != s.Name || info.Column.Set != 0 && info.Column.Epoch != v.Epoch {
				continue
			}
			if at := compaction.Of(vc.term, v, info); at.DeletedBytes > 0 || at.Lags {
				all = append(all, at)
			}
		}
	})
	return all
}

// vacuumByItself vacuums at the configured threshold until the term ends.
func (vc *Controller) vacuumByItself() {
	type refusal struct {
		reason string
		until  time.Time
		lags   bool
	}
	refused := map[blob.VolumeID]refusal{}
	vc.term.EveryPulse(nil, func() {
		if vc.term.Warming() {
			return
		}
		now := vc.term.Now()
		due := slices.DeleteFunc(vc.garbage(vc.term.Among(vc.term.Tree.Wasteful())), func(at compaction.Volume) bool {
			r := refused[at.ID]
			return at.Coded || r.until.After(now) && (!at.Lags || r.lags)
		})
		var mu sync.Mutex // guards refusals
		refusals := map[blob.VolumeID]refusal{}
		vc.vacuum(vc.term.Cfg.GarbageThreshold, due, func(at compaction.Volume, err error) {
			reason, retry := err.Error(), VacuumRetry
			little, noSpace := new(littleGarbageError), new(compaction.NoSpaceError)
			switch {
			case errors.As(err, &little), errors.Is(err, redundancy.ErrLater):
				return // the volume is checked again in the next interval
			case errors.As(err, &noSpace):
				reason, retry = noSpace.Place(), followRetry // the figures change all the time
			case at.Short && errors.Is(err, node.ErrBusy):
				retry = 0 // the copy may turn out to be starved in the next interval
			case at.Lags, at.Short, errors.Is(err, compaction.ErrAway), errors.Is(err, node.ErrBusy): // a full disk must not wait long after the copy is back
				retry = followRetry
			}
			mu.Lock()
			defer mu.Unlock()
			if refused[at.ID].reason != reason && vc.term.Ctx.Err() == nil {
				vc.term.Log.Warn("a volume can't be vacuumed", "volume", uint32(at.ID), "server", vc.term.AddressOf(state.ServerID(at.Server)), "err", err)
			}
			refusals[at.ID] = refusal{reason, now.Add(retry), at.Lags}
		})
		maps.Copy(refused, refusals)
	})
}
