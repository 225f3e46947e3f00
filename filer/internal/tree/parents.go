package tree

import (
	"context"
	"errors"
	"fmt"

	"weed/filer/store"
	"weed/internal/task/retry"
)

// PutRecord is like store.Put, but also creates missing parent directories.
func (t *Tree) PutRecord(ctx context.Context, path store.Path, was store.Version, rec store.Record, effects store.Effects) (store.Version, error) {
	return t.withParents(ctx, path, func() (store.Version, error) { return t.store.Put(ctx, path, was, rec, effects) })
}

// withParents runs do, which needs the parent of path, and creates the parent if it is missing. Another client may remove the parent again.
func (t *Tree) withParents(ctx context.Context, path store.Path, do func() (store.Version, error)) (version store.Version, _ error) {
	var missing bool // the last error is that of do, and says so
	err := retry.While(func(error) bool { return missing }, func() (err error) {
		if missing {
			if err := t.EnsureDir(ctx, parent(path)); err != nil {
				missing = false
				return err
			}
		}
		version, err = do()
		missing = errors.Is(err, store.ErrNoParent) || errors.Is(err, store.ErrNotDirectory)
		return err
	})
	return version, err
}

// EnsureDir creates a directory and its parents. Errors: store.ErrNotDirectory if a file is in the way.
func (t *Tree) EnsureDir(ctx context.Context, path store.Path) error {
	raced := func(err error) bool { return errors.Is(err, store.ErrNoParent) || IsConflict(err) }
	return retry.While(raced, func() error { return t.ensureOnce(ctx, path) })
}

func (t *Tree) ensureOnce(ctx context.Context, path store.Path) error {
	if path == "/" {
		return nil
	}
	e, version, err := t.Find(ctx, path)
	switch {
	case err == nil && e.IsDir():
		return nil
	case err == nil:
		return fmt.Errorf("%s: %w", path, store.ErrNotDirectory)
	case !IsNotFound(err):
		return err
	}
	if e != nil { // expired
		if err := t.store.Remove(ctx, path, version, store.Effects{Drops: e.FIDs()}); err != nil && !IsNotFound(err) {
			return err
		}
	}
	if err := t.ensureOnce(ctx, parent(path)); err != nil {
		return err
	}
	_, err = t.store.Put(ctx, path, 0, store.Record{Dir: true, Value: NewDirectory(t.Now().Stamp).Encode()}, store.Effects{})
	return err
}
