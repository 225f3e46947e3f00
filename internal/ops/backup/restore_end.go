package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"weed/client"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/remote"
	"weed/internal/wire"
)

// checkRestored is the last step of a restore, so that no loss keeps the rest from being restored.
func (s *Source) checkRestored(ctx context.Context) error {
	m := s.Begin("checking", -1)
	s.restored.read = func(segment repo.Segment) ([]byte, error) {
		content, err := s.Repo.ReadSegment(ctx, segment)
		return content, cmp.Or(err, m.Add(ctx, segment.Bytes))
	}
	a := &audit{repo: s.Repo, point: s.Point, saved: s.restored}
	if s.Point.Complete { // the backup's own audit spares a repeated restore the logs that were sent before
		a.shortcut = func(ctx context.Context, v *repo.Volume, _ []item) ([]item, bool) {
			segments, err := s.Repo.Segments(ctx, v.Log)
			return nil, err == nil && !s.restored.knows(segments)
		}
	}
	switch err := a.runSaved(ctx); {
	case IsLoss(err):
		return fmt.Errorf("the point is restored, but %w. weed check lists any lost files and objects, "+
			"and weed restore with -at and -bucket or -path may find them in another point", err)
	case err != nil:
		return fmt.Errorf("the point is restored, but it could not be checked (%w). Do not repeat the command: run weed check on the restored store", err)
	}
	if loss := s.Point.Loss; loss != "" {
		s.warn("when the point was saved, its backup has reported that %s", loss)
	}
	return nil
}

// AbandonRestore opens a cluster for clients, although a restore into it is not finished. That restore can't go on afterwards.
func (c *Cluster) AbandonRestore(ctx context.Context) error {
	stores, err := c.Stores(ctx, nil)
	if err == nil {
		err = c.awaitRestoring(ctx, true, errors.New("this cluster has no unfinished restore"))
	}
	if err == nil {
		err = c.markRestore(ctx, false)
	}
	for i := 0; i < len(stores) && err == nil; i++ {
		err = c.open(ctx, stores[i])
	}
	return err
}

// markRestore tells each master whether a restore is unfinished, because any of them may lead next. The leader tells those that are away.
func (c *Cluster) markRestore(ctx context.Context, unfinished bool) error {
	return persist(ctx, func() error {
		err := tellMasters(ctx, c.Client, wire.PathRestoreMark, wire.RestoreMark{Unfinished: unfinished})
		if err == nil || errors.Is(err, client.ErrNotFound) { // releases up to 0.7.0 keep no mark
			return nil
		}
		return remote.NotYet(err)
	})
}

// open ends the load of a store, and waits until the masters have heard of that. Until then they assign no fids.
func (c *Cluster) open(ctx context.Context, store *remote.Store) error {
	if err := endLoad(ctx, store); err != nil {
		return err
	}
	_ = c.awaitRestoring(ctx, false, errors.New("the masters have not heard of it")) // they do with the next report
	return nil
}

// awaitRestoring waits until the masters report an unfinished restore, or until they report none.
func (c *Cluster) awaitRestoring(ctx context.Context, wanted bool, otherwise error) error {
	return remote.Persist(ctx, 2*remote.ReportTime, func() error {
		now, err := c.Client.Stores(ctx)
		if err == nil && slices.ContainsFunc(now.Warnings, func(w wire.StoreWarning) bool { return w.Kind == wire.StoreRestoring }) != wanted {
			return remote.NotYet(otherwise)
		}
		return err
	})
}
