package tree

import (
	"context"
	"errors"
	"strings"

	"weed/filer/store"
	"weed/internal/task/retry"
)

// Rename moves a file or a directory. The condition applies to the entry that is replaced.
func (t *Tree) Rename(ctx context.Context, from, to store.Path, c Condition) error {
	return retry.While(IsConflict, func() error {
		e, version, err := t.Find(ctx, from)
		if err != nil {
			return err
		}
		if from == to {
			return nil
		}
		err = t.renameOnce(ctx, from, version, to, c, e.IsDir())
		return err
	})
}

func (t *Tree) renameOnce(ctx context.Context, from store.Path, version store.Version, to store.Path, c Condition, dir bool) error {
	old, target, err := t.Find(ctx, to)
	if err = c.CheckTarget(old, err); err != nil && !IsNotFound(err) {
		return err
	}
	if dir && err == nil {
		return store.ErrIsDirectory
	}
	if dir && target != 0 { // a directory can't take the place of an expired file
		err := t.store.Remove(ctx, to, target, store.Effects{Drops: old.FIDs()})
		if err != nil && !errors.Is(err, store.ErrNotFound) {
			return err
		}
		old, target = nil, 0
	}
	effects := store.Effects{Drops: old.FIDs()}
	if err = t.RenameTo(ctx, from, version, to, target, nil, effects); err == nil && len(effects.Drops) > 0 {
		t.chunks.Collect()
	}
	return err
}

// RenameTo is like store.Rename, but also creates missing parent directories and notifies the current MoveWatch.
func (t *Tree) RenameTo(ctx context.Context, from store.Path, version store.Version, to store.Path, target store.Version, value []byte, effects store.Effects) error {
	_, err := t.withParents(ctx, to, func() (moved store.Version, err error) {
		err = t.relocate(to, true, func() error {
			moved, err = t.store.Rename(ctx, from, version, to, target, value, effects)
			return err
		})
		return moved, err
	})
	return err
}

// AsideDir is the directory to which files with missing chunks are moved, under their full paths.
const AsideDir = store.Path("/lost+found")

// IsAside reports whether a path is below AsideDir.
func IsAside(path store.Path) bool { return strings.HasPrefix(string(path), string(AsideDir)+"/") }

// MaxAsideNames is how many names are tried for a file in AsideDir.
const MaxAsideNames = 100
