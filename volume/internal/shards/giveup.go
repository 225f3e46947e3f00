package shards

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/replica"
	"weed/replication"
	"weed/storage"
)

// givenUpAtOnce is how many tombstones share a commit.
const givenUpAtOnce = 256

// epochPatience bounds the wait for the new epoch of a copy that was opened again.
const epochPatience = 30 * time.Second

// giveUp is wire.StepGiveUp, wire.StepGiveUpDamaged and wire.StepGiveUpUnknown.
// Without the lost blobs a compaction succeeds, and so the rest of the volume gets its protection back.
func (j *job) giveUp() error {
	v, err := j.node.Volume(j.volumeID())
	if err != nil {
		return err
	}
	before := v
	if v.HasGaps() && j.order.Step != wire.StepGiveUp {
		if v, err = j.acceptGaps(v); err != nil {
			return err
		}
		defer j.Damaged(v.ID()) // the scrub finds that no blob needs the damage, and asks for a vacuum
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
				_, isBlob := before.OffsetOf(n.Key) // and not the filling of a gap
				err := v.GiveUp(&n)
				if err == nil && isBlob {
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

// acceptGaps returns the volume as it is afterwards.
func (j *job) acceptGaps(v *replica.Volume) (*replica.Volume, error) {
	if v.Status().UnknownWrites && j.order.Step != wire.StepGiveUpUnknown { // the operator was not warned
		return nil, errors.New("some of its writes are unknown: run weed disk giveup again, with the release of this server")
	}
	defer j.node.Changed()
	if err := j.node.Store.AcceptGaps(j.ctx, v); err != nil {
		return nil, err
	}
	j.node.Log.Warn("an operator has accepted the gaps in the log of a volume", "volume", v.ID())
	v, err := j.node.Volume(v.ID())
	if err != nil {
		return nil, err
	}
	// The copy serves reads a moment before it leads again, and only a primary can delete the lost blobs.
	ctx, cancel := context.WithTimeout(j.ctx, epochPatience)
	defer cancel()
	for !v.Leads() {
		if !pause.For(ctx, 10*time.Millisecond) {
			return nil, errors.New("the volume does not take writes yet: run the command again")
		}
	}
	return v, nil
}
