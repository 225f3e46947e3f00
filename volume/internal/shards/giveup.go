package shards

import (
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"weed/replication"
	"weed/storage"
)

// givenUpAtOnce is how many tombstones share a commit.
const givenUpAtOnce = 256

// giveUp is wire.StepGiveUp. Without the lost blobs a compaction succeeds, and so the rest of the volume gets its protection back.
func (j *job) giveUp() error {
	v, err := j.node.Volume(j.volumeID())
	if err != nil {
		return err
	}
	coding, coded := v.Coding()
	if !coded {
		return fmt.Errorf("volume %d is not erasure-coded here", v.ID())
	}
	if !v.Leads() {
		return replication.ErrNotPrimary
	}
	defer j.node.Changed()
	deletes, ctx := errgroup.WithContext(j.ctx)
	deletes.SetLimit(givenUpAtOnce)
	err = v.Live(0, coding.Code().End(), true, j.advanceIn(v.Directory()), func(n storage.LiveNeedle) bool {
		if n.Lost {
			deletes.Go(func() error {
				err := v.GiveUp(&n)
				if err == nil {
					j.givenUp.Add(1)
				} else if errors.Is(err, storage.ErrNotFound) { // deleted or replaced meanwhile
					return nil
				}
				return err
			})
		}
		return ctx.Err() == nil
	})
	err = errors.Join(err, deletes.Wait(), j.ctx.Err())
	if n := j.givenUp.Load(); n > 0 {
		j.node.Log.Warn("an operator has given up blobs whose shards are lost", "volume", v.ID(), "blobs", n)
	}
	return err
}
