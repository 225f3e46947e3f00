package vacuum

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/master/internal/async"
	"weed/master/internal/compaction"
	"weed/master/internal/node"
	"weed/master/internal/term"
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

// A disk is where the primary of a volume is. Disks work in parallel, each on one volume at a time.
type disk struct {
	server string
	number int
}

func (d disk) compare(other disk) int {
	return cmp.Or(cmp.Compare(d.server, other.server), cmp.Compare(d.number, other.number))
}

// queue returns the vacuums of each disk, in the order of all. These volumes get one:
//   - volumes that are due
//   - urgent volumes
//   - volumes with copies that missed a compaction, for example because their server was down
//
// passed is called for each other volume.
func (vc *Controller) queue(all []compaction.Volume, urgent map[blob.VolumeID]bool, notDue func(*compaction.Volume) error,
	passed func(compaction.Volume, error),
) map[disk][]compaction.Volume {
	byDisk := map[disk][]compaction.Volume{}
	for _, at := range all {
		switch err := notDue(&at); {
		case !at.Lags && err != nil && !urgent[at.ID]:
			passed(at, err)
		case !at.Complete, at.Short && (at.Coded || !vc.runner.IsStarved(at.ID) && !urgent[at.ID]): // a full disk is worse than a long catch-up
			passed(at, compaction.ErrAway)
		default:
			here := disk{at.Primary, at.Disk}
			byDisk[here] = append(byDisk[here], at)
		}
	}
	return byDisk
}

// sortBySize puts the smallest copies first, because each frees space for the next.
func sortBySize(all []compaction.Volume) {
	slices.SortStableFunc(all, func(a, b compaction.Volume) int { return cmp.Compare(a.CopyBytes, b.CopyBytes) })
}

// vacuum compacts the volumes that have reached a threshold, and returns when it is done. passed is called, concurrently, for each volume
// that is skipped or fails.
func (vc *Controller) vacuum(threshold float64, all []compaction.Volume, passed func(compaction.Volume, error)) {
	sortBySize(all)
	disks := slices.Collect(maps.Values(vc.queue(all, vc.urgent(all), func(at *compaction.Volume) error {
		if at.Share() < threshold {
			return &littleGarbageError{at.Share(), threshold}
		}
		return nil
	}, passed)))
	async.Each(vc.term.Clock, len(disks), func(i int) {
		for _, at := range disks[i] {
			if err := vc.runner.Vacuum(at); err != nil {
				passed(at, err)
			}
		}
	})
}

// garbage returns the volumes of a walk that a vacuum would shrink, or that have lagging copies. A volume that an operator has named also
// counts if it lacks too many shards. Only a compaction protects its blobs again, even if the lost shards had none of them.
func (vc *Controller) garbage(over term.Walk, named blob.VolumeID) (all []compaction.Volume) {
	over(func(s topology.ServerStatus) {
		for i := range s.Volumes {
			info := &s.Volumes[i]
			v, ok := vc.term.VolumeOrColumn(blob.VolumeID(info.ID))
			if !ok || !node.Served(v) || string(v.Primary) != s.Name || info.Column.Set != 0 && info.Column.Epoch != v.Epoch {
				continue
			}
			if at := compaction.Of(vc.term, v, info); at.DeletedBytes > 0 || at.Lags || at.Coded && v.ID == named && vc.runner.LacksShards(v.ID) {
				all = append(all, at)
			}
		}
	})
	return all
}
