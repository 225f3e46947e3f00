package tree

import (
	"context"
	"errors"
	"fmt"

	"weed/filer/store"
	"weed/internal/task/retry"
)

// Remove deletes the entry at a path if the condition holds. A missing entry is not an error.
func (t *Tree) Remove(ctx context.Context, path store.Path, recursive bool, c Condition) error {
	if path == "/" {
		return ErrRoot
	}
	if IsReserved(path) {
		return ErrReserved
	}
	emptied := false // the directory had only expired entries
	raced := func(err error) bool { return IsConflict(err) || emptied && errors.Is(err, store.ErrNotEmpty) }
	return retry.While(raced, func() error {
		e, version, err := t.Find(ctx, path)
		if (err == nil || IsNotFound(err)) && c.check(e, err) != nil {
			return ErrPrecondition
		}
		switch {
		case e == nil && IsNotFound(err):
			return nil
		case e == nil:
			return err
		case e.IsDir() && recursive:
			if err = t.store.RemoveTree(ctx, path, version); err == nil {
				t.chunks.SweepSoon()
			}
		default:
			err = t.store.Remove(ctx, path, version, store.Effects{Drops: e.FIDs()})
			if err == nil {
				t.chunks.Collect()
			}
		}
		if errors.Is(err, store.ErrNotEmpty) {
			var failure error
			if emptied, failure = t.removeExpired(ctx, path); failure != nil || !emptied {
				emptied, err = false, errors.Join(failure, err)
			}
		}
		if IsNotFound(err) {
			return nil
		}
		return err
	})
}

// removeExpired removes expired entries from a directory, and reports whether the directory had no other entries.
func (t *Tree) removeExpired(ctx context.Context, dir store.Path) (all bool, err error) {
	opts := store.ListOptions{Limit: 100}
	for {
		list, err := t.store.List(ctx, dir, opts)
		if err != nil {
			if IsNotFound(err) {
				return true, nil
			}
			return false, err
		}
		for _, rec := range list {
			e, err := Decode(rec.Value)
			if err != nil {
				return false, fmt.Errorf("%s: %w", Join(dir, rec.Name), err)
			}
			if !e.Expired(t.cutoff()) {
				return false, nil
			}
			err = t.store.Remove(ctx, Join(dir, rec.Name), rec.Version, store.Effects{Drops: e.FIDs()})
			if err != nil && !IsNotFound(err) && !IsConflict(err) {
				return false, err
			}
			opts.After = rec.Name
		}
		if len(list) < opts.Limit {
			return true, nil
		}
	}
}
