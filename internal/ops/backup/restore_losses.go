package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/internal/ops/backup/repo"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// A volume has only one copy for its first seconds in the cluster, whatever the cluster is meant to survive. This file notices the loss
// of that copy, and has the volume sent again.

const (
	probeEvery = 2 * time.Second
	// lostAfter lets a server restart before its volumes are sent again.
	lostAfter = 10 * time.Second
	// avoidFor is how long a server gets no volume after it has failed to take one. By then the masters know of a broken disk.
	avoidFor = 20 * time.Second
	// maxFailures bounds how often one volume may fail to arrive, or be lost.
	maxFailures = 5

	repeatAdvice = "check weed status, and repeat the command"
)

// copies is what a filler asks about the copies of its volumes.
type copies interface {
	// probe looks for a copy that can be read. sentTo is a server that has got the volume, or "".
	probe(ctx context.Context, v *repo.Volume, sentTo string) (condition, error)
	// discard removes what is left of a lost volume. It is repeated until the masters list no copy any more.
	discard(ctx context.Context, v *repo.Volume) (gone bool, _ error)
	// recorded returns the replication of a volume that the masters know. They adopt no copy with another replication.
	recorded(ctx context.Context, v *repo.Volume) (p blob.Placement, ok bool, _ error)
}

// A serverError says that a server has not taken a volume. Another server may take it.
type serverError struct{ error }

func (e serverError) Unwrap() error { return e.error }

// confirm returns when all volumes can be read. It sends those again that were lost after they had settled.
func (f *filler) confirm(ctx context.Context) error {
	for {
		for _, v := range f.volumes {
			f.flights = append(f.flights, &flight{Volume: v, phase: confirming})
		}
		before := f.sent
		if err := f.fill(ctx); err != nil || f.sent == before {
			return err
		}
	}
}

// watch looks at the copies of a volume in flight from time to time.
func (f *filler) watch(ctx context.Context, one *flight) error {
	if one.phase == settled || time.Since(one.probedAt) < probeEvery {
		return nil
	}
	found, err := f.copies.probe(ctx, one.Volume, one.sentTo)
	if one.probedAt = time.Now(); err != nil {
		return err
	}
	if found == lost {
		return f.noteLost(ctx, one)
	}
	switch one.lostAt = (time.Time{}); {
	case found == readable && one.phase == confirming && one.status.Margin >= 0: // the margin counts the shards, too
		one.phase = settled
	case found == unready && one.phase == adopting && f.failures[one.ID] > 0:
		// The masters wait for the lost copy, because they can't know that this copy has everything. They refuse until they have heard of it.
		_, _ = f.masters.AdoptVolume(ctx, one.ID, one.sentTo)
	}
	return nil
}

// noteLost queues a volume again when it has stayed lost.
func (f *filler) noteLost(ctx context.Context, one *flight) error {
	if one.lostAt.IsZero() {
		one.lostAt, f.movedAt = time.Now(), time.Now()
	}
	// A volume with shards has had all its copies. So the cluster has lost more than it survives, and needs its operator.
	if time.Since(one.lostAt) < lostAfter || len(one.status.Shards) > 0 {
		return nil
	}
	if gone, err := f.copies.discard(ctx, one.Volume); err != nil || !gone {
		return err
	}
	one.phase, f.waiting = settled, slices.Insert(f.waiting, 0, one.Volume)
	return f.noteFailure(one.Volume, fmt.Errorf("volume %d has no copy on a disk that works", one.ID))
}

// noteFailure returns an error if a volume is not to be sent again.
func (f *filler) noteFailure(v *repo.Volume, why error) error {
	if f.failures[v.ID]++; f.failures[v.ID] >= maxFailures {
		return fmt.Errorf("%w. It has failed %d times: %s", why, maxFailures, repeatAdvice)
	}
	f.warn("%v. It is sent again", why)
	f.movedAt = time.Now()
	return nil
}

var errServerFailed = errors.New("its server or a disk of that server has failed")

// sendWatched ends a transfer when the masters report a failure of its server. A disk that hangs would never end it.
func (f *filler) sendWatched(ctx context.Context, v *repo.Volume, p blob.Placement, to *wire.ServerOverview) error {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watcher.Go(func() {
		for pause.For(ctx, probeEvery) {
			now, _ := f.masters.Overview(ctx) // an election says nothing about the server
			if slices.ContainsFunc(now.Servers, func(s wire.ServerOverview) bool {
				return s.Address == to.Address && (s.DownSince != 0 || brokenDisks(&s) > brokenDisks(to))
			}) {
				cancel(errServerFailed)
			}
		}
	})
	err := f.send(ctx, v, p, to.Address)
	if err != nil && errors.Is(context.Cause(ctx), errServerFailed) {
		return serverError{fmt.Errorf("restore volume %d on %s: %w", v.ID, to.Address, errServerFailed)}
	}
	return err
}

func brokenDisks(s *wire.ServerOverview) (n int) {
	for i := range s.Disks {
		if s.Disks[i].IsBroken() {
			n++
		}
	}
	return n
}
