package tree

import (
	"context"
	"errors"
	"fmt"

	"weed/filer/store"
)

// PutRecord is like store.Put, but also creates missing parent directories.
func (t *Tree) PutRecord(ctx context.Context, path store.Path, was store.Version, rec store.Record, effects store.Effects) (store.Version, error) {
	return t.withParents(ctx, path, func() (store.Version, error) { return t.store.Put(ctx, path, was, rec, effects) })
}

// withParents runs do, which needs the parent of path, and creates the parent if it is missing. It gives up after MaxConflicts retries if another
// client keeps removing the parent.
func (t *Tree) withParents(ctx context.Context, path store.Path, do func() (store.Version, error)) (store.Version, error) {
	for tries := 0; ; tries++ {
		version, err := do()
		missing := errors.Is(err, store.ErrNoParent) || errors.Is(err, store.ErrNotDirectory)
		if !missing || tries == MaxConflicts {
			return version, err
		}
		if err := t.EnsureDir(ctx, parent(path)); err != nil {
			return 0, err
		}
	}
}

// EnsureDir creates a directory and its parents. Errors: store.ErrNotDirectory if a file is in the way.
func (t *Tree) EnsureDir(ctx context.Context, path store.Path) error {
	for tries := 0; ; tries++ {
		err := t.ensureOnce(ctx, path)
		raced := errors.Is(err, store.ErrNoParent) || IsConflict(err)
		if !raced || tries == MaxConflicts {
			return err
		}
	}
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
	_, err = t.store.Put(ctx, path, 0, store.Record{Dir: true, Value: NewDirectory(t.now()).Encode()}, store.Effects{})
	return err
}
