package shards

import (
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"weed/internal/wire"
	"weed/replication"
	"weed/storage"
)

// givenUpAtOnce is how many tombstones share a commit.
const givenUpAtOnce = 256

// giveUp is wire.StepGiveUp and wire.StepGiveUpDamaged.
// Without the lost blobs a compaction succeeds, and so the rest of the volume gets its protection back.
func (j *job) giveUp() error {
	v, err := j.node.Volume(j.volumeID())
	if err != nil {
		return err
	}
	from, end := int64(0), v.SizeBytes()
	isLost := func(n *storage.LiveNeedle) bool { return n.Damage != "" && j.IsLost(v, n.Offset) }
	switch coding, coded := v.Coding(); {
	case j.order.Step == wire.StepGiveUp && !coded:
		return fmt.Errorf("volume %d is not erasure-coded here", v.ID())
	case j.order.Step == wire.StepGiveUp:
		end, isLost = coding.Code().End(), func(n *storage.LiveNeedle) bool { return n.Lost }
	case coded:
		from = coding.Code().End()
	}
	if !v.Leads() {
		return replication.ErrNotPrimary
	}
	defer j.node.Changed()
	deletes, ctx := errgroup.WithContext(j.ctx)
	deletes.SetLimit(givenUpAtOnce)
	err = v.Live(from, end, true, j.advanceIn(v.Directory()), func(n storage.LiveNeedle) bool {
		if isLost(&n) {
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
		j.node.Log.Warn("an operator has given up lost blobs", "volume", v.ID(), "blobs", n)
	}
	return err
}
