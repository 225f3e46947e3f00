package backup

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"sync"

	"golang.org/x/sync/errgroup"

	"weed/client"
	"weed/internal/ops/backup/repo"
	"weed/internal/task/pace"
)

// disksAtOnce bounds the disks that a backup reads. Each needs the memory of one segment.
const disksAtOnce = 8

// A crew is the volumeCopies that run at the same time. A copy holds the mutex unless it waits for the cluster. So the run and its draft
// still have one user at a time, and a slow target slows all reads.
type crew struct {
	mu     sync.Mutex
	copies map[*volumeCopy]bool
}

// update puts the progress of all copies into the draft.
func (c *crew) update(ctx context.Context) error {
	for one := range c.copies {
		if err := one.update(ctx); err != nil {
			return err
		}
	}
	return nil
}

// byDisk groups the ordinary volumes of a draft by the disk of their primary.
func byDisk(draft *repo.Point, listed []client.Volume) iter.Seq[[]*repo.Volume] {
	type disk struct {
		server  string
		ordinal int
	}
	places, queues := map[uint32]disk{}, map[disk][]*repo.Volume{}
	for i := range listed {
		if v := &listed[i]; len(v.Copies) > 0 {
			places[v.ID] = disk{v.Copies[0].Server, v.Copies[0].Disk}
		}
	}
	for i := range draft.Volumes {
		if v := &draft.Volumes[i]; !v.IsColumn() {
			queues[places[v.ID]] = append(queues[places[v.ID]], v)
		}
	}
	return maps.Values(queues)
}

// copyLogs copies the ordinary volumes, one at a time from each disk, and returns the volumes that the point goes without.
func (j *job) copyLogs(ctx context.Context, listed []client.Volume, m *pace.Meter) (map[uint32]bool, error) {
	all, gone := &crew{copies: map[*volumeCopy]bool{}}, map[uint32]bool{}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var disks errgroup.Group
	disks.SetLimit(disksAtOnce)
	for queue := range byDisk(&j.run.Draft, listed) {
		disks.Go(func() error {
			all.mu.Lock()
			defer all.mu.Unlock()
			buffer := make([]byte, segmentBytes)
			for _, v := range queue {
				c := &volumeCopy{job: j, crew: all, volume: new(*v), inDraft: v, meter: m, buffer: buffer}
				all.copies[c] = true
				isGone, err := c.run(ctx)
				if delete(all.copies, c); err != nil {
					fail(err)
					return context.Cause(ctx)
				}
				gone[v.ID] = isGone
			}
			return nil
		})
	}
	return gone, cmp.Or(disks.Wait(), j.run.Flush()) // the uploads need the context, and the next pass reads the indexes
}
