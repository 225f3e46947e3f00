package fsck

import (
	"context"
	"errors"
	"slices"

	"weed/client"
	"weed/filer/internal/buckets"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/wire"
)

// errMoving says that no walk has seen the whole tree, because records kept moving.
var errMoving = errors.New("other filers keep moving files: try again when they have finished")

const (
	storeBatch  = 1000 // rows in one call of the store
	treeTries   = 5    // walks of the tree, while other filers move records
	movedRounds = 20   // rounds that read what was moved during the previous round
)

// confirm reports which candidates have leaked. It queues them for deletion if the caller asked for a fix and the run had no failure.
func (v *Run) confirm(ctx context.Context) error {
	if v.found == 0 {
		return nil
	}
	v.phase.Store("confirm")
	set := needleSet{parts: 1, volumes: v.candidates}
	for _, list := range set.volumes {
		sortNeedles(list) // the candidates of a large volume were collected in parts
	}
	// The order matters: see Run.
	err := v.markClaims(ctx, &set)
	if err == nil {
		err = v.markTree(ctx, &set)
	}
	if err == nil {
		err = v.readBuckets(ctx, func(_ context.Context, _ buckets.RowRef, e *tree.Entry) error { set.markAll(e); return nil })
	}
	if err == nil {
		err = v.sweep(ctx)
	}
	if err == nil {
		err = v.markDrops(ctx, &set)
	}
	if err != nil {
		return err
	}
	var leaks []string
	for id := range set.volumes {
		found, err := v.relist(ctx, &set, id)
		if err != nil {
			return err
		}
		leaks = append(leaks, found...)
	}
	if !v.opts.Fix || v.result.Failures > 0 || len(leaks) == 0 {
		return nil
	}
	if v.result.Leaks > max(1, v.result.Chunks/smallShare, v.opts.Most) {
		v.result.Unconfirmed = true
		return nil
	}
	v.phase.Store("fix")
	for batch := range slices.Chunk(leaks, storeBatch) {
		if err := v.checker.Store.AddDrops(ctx, batch); err != nil {
			return err
		}
		v.result.Queued += int64(len(batch))
	}
	v.checker.Chunks.Collect()
	return nil
}

// markClaims marks the fids of all claims, because uploads to them may be in flight.
func (v *Run) markClaims(ctx context.Context, set *needleSet) error {
	var list []store.Claim
	err := retry(ctx, func() (err error) {
		list, err = v.checker.Store.Claims(ctx)
		return err
	})
	if err != nil {
		return err
	}
	for _, c := range list {
		fid, err := blob.ParseFileID(c.FID)
		if err != nil {
			v.checker.Log.Error("a reservation has no fid", "claim", c.ID, "fid", c.FID)
			continue
		}
		for range c.Count {
			set.mark(fid, claimed)
			fid.Key++
		}
	}
	return nil
}

// markDrops marks the chunks that are already queued for deletion.
func (v *Run) markDrops(ctx context.Context, set *needleSet) error {
	for after := ""; ; {
		var list []store.Drop
		err := retry(ctx, func() (err error) {
			list, err = v.checker.Store.Drops(ctx, after, storeBatch)
			return err
		})
		if err != nil {
			return err
		}
		for _, d := range list {
			if fid, err := blob.ParseFileID(d.FID); err == nil {
				set.mark(fid, claimed)
				if v.first && set == &v.set && v.indexes.covers(fid.Volume) {
					v.indexes.used++
				}
			}
		}
		if len(list) < storeBatch {
			return nil
		}
		after = list[len(list)-1].ID
	}
}

// sweep turns the chunks of removed trees into drops.
func (v *Run) sweep(ctx context.Context) error {
	for {
		var swept store.Swept
		err := retry(ctx, func() (err error) {
			swept, err = v.checker.Store.Sweep(ctx, storeBatch)
			return err
		})
		switch {
		case errors.Is(err, store.ErrUnavailable) || errors.Is(err, store.ErrClosed) || errors.Is(err, store.ErrDamaged) || ctx.Err() != nil:
			return err
		case err != nil:
			v.checker.Log.Warn("a removed directory held records that can't be read: what they referred to has leaked", "error", err)
		}
		if !swept.More {
			return nil
		}
	}
}

// markTree marks the chunks of all records, including records that are moved during the walk.
func (v *Run) markTree(ctx context.Context, set *needleSet) error {
	mark := func(_ context.Context, _ store.Path, e *tree.Entry) error {
		set.markAll(e)
		return nil
	}
	for range treeTries {
		v.looked.Store(0)
		if sure, err := v.markOnce(ctx, mark); sure || err != nil {
			return err
		}
	}
	return errMoving
}

// markOnce reads the tree once, and then the records that were moved meanwhile. It reports whether it has seen all records.
func (v *Run) markOnce(ctx context.Context, mark func(context.Context, store.Path, *tree.Entry) error) (sure bool, err error) {
	var w *tree.MoveWatch
	err = retry(ctx, func() (err error) {
		w, err = v.checker.Files.WatchMoves(ctx)
		return err
	})
	if err != nil {
		return false, err
	}
	defer v.checker.Files.UnwatchMoves()
	if err := v.readTree(ctx, "/", mark); err != nil {
		return false, err
	}
	for range movedRounds {
		paths, unknown, err := v.checker.Files.TakeMoved(ctx, w)
		if err != nil || unknown {
			return false, err
		}
		if len(paths) == 0 {
			return true, nil
		}
		for _, path := range paths {
			if err := v.readAt(ctx, path, mark); err != nil {
				return false, err
			}
		}
	}
	return false, nil
}

// readAt reads the record at a path and all records below it. A missing record was moved again, or removed.
func (v *Run) readAt(ctx context.Context, path store.Path, visit func(context.Context, store.Path, *tree.Entry) error) error {
	var rec store.Record
	err := retry(ctx, func() (err error) {
		rec, err = v.checker.Store.Find(ctx, path)
		return err
	})
	if tree.IsNotFound(err) {
		return nil
	}
	if err == nil {
		err = v.read(ctx, path, &rec, visit)
	}
	if err == nil && rec.Dir {
		err = v.readTree(ctx, path, visit)
	}
	return err
}

// relist lists a volume again, and reports the candidates that still exist and have no reference.
func (v *Run) relist(ctx context.Context, set *needleSet, id blob.VolumeID) (leaks []string, err error) {
	list := set.volumes[id]
	for i := range list {
		n := &list[i]
		if n.is(claimed) && !n.is(referred) {
			v.result.Pending++
		}
	}
	if !slices.ContainsFunc(list, func(n needle) bool { return !n.is(claimed | referred) }) {
		return nil, nil
	}
	var reported []wire.LeakedChunk
	err = v.list(ctx, id, func() { reported = nil }, func(fid blob.FileID, n *client.Needle) {
		if c := set.find(fid.Volume, fid.Key); c != nil && !c.is(claimed|referred) && c.cookie == uint32(fid.Cookie) && n.Damage == "" {
			reported = append(reported, wire.LeakedChunk{FID: n.FID, Size: n.Size, AppendedAt: n.AppendedAt})
		}
	})
	if err != nil {
		return nil, err
	}
	for i := range reported {
		v.emit(&wire.VerifyEvent{Leak: &reported[i]})
		v.result.Leaks++
		v.result.LeakBytes += reported[i].Size
		leaks = append(leaks, reported[i].FID)
	}
	return leaks, nil
}
