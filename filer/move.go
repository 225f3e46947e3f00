package filer

import (
	"context"
	"errors"
	"net/http"

	"weed/filer/store"
)

// fromTo reads where a move or a copy comes from, and returns where it goes: a path that ends in a slash is the directory
// to go into.
func fromTo(text string, path store.Path, dir bool) (from, to store.Path, err error) {
	if from, _, err = parsePath(cleanPath(text)); err != nil {
		return "", "", err
	}
	if to = path; dir {
		to = join(path, baseName(from))
	}
	switch {
	case from == "/" || to == "/":
		err = errRoot
	case isReserved(to) || isReserved(from):
		err = errReserved
	}
	return from, to, err
}

// move answers POST /new?mv.from=/old: it renames a file or a directory.
func (f *Filer) move(r *call, path store.Path, dir bool, text string) {
	from, to, err := fromTo(text, path, dir)
	if err == nil {
		err = f.rename(r, from, to)
	}
	if err != nil {
		f.fail(r, err)
		return
	}
	r.status(http.StatusNoContent)
}

func (f *Filer) rename(r *call, from, to store.Path) error {
	ctx, q := r.ctx, request{path: to, conditions: writeConditions(r)}
	for tries := 0; ; tries++ {
		e, version, err := f.find(ctx, from)
		if err != nil {
			return err
		}
		if from == to {
			return nil
		}
		err = f.renameOnce(ctx, &q, r.method, from, version, e.IsDir())
		if !isConflict(err) || tries == maxConflicts {
			return err
		}
	}
}

func (f *Filer) renameOnce(ctx context.Context, q *request, method string, from store.Path, version store.Version, dir bool) error {
	old, target, err := f.find(ctx, q.path)
	if err = f.checkTarget(q, method, old, err); err != nil && !isNotFound(err) {
		return err
	}
	if dir && err == nil {
		return store.ErrIsDirectory
	}
	if dir && target != 0 { // a directory can't take the place of an expired file
		err := f.store.Remove(ctx, q.path, target, store.Effects{Drops: old.fids()})
		if err != nil && !errors.Is(err, store.ErrNotFound) {
			return err
		}
		old, target = nil, 0
	}
	effects := store.Effects{Drops: old.fids()}
	if err = f.renameTo(ctx, from, version, q.path, target, nil, effects); err == nil && len(effects.Drops) > 0 {
		f.drops.poke()
	}
	return err
}

// renameTo is store.Rename that makes the directories above, and that is noted by who walks the tree.
func (f *Filer) renameTo(ctx context.Context, from store.Path, version store.Version, to store.Path, target store.Version, value []byte, effects store.Effects) error {
	_, err := f.withParents(ctx, to, func() (moved store.Version, err error) {
		err = f.relocate(to, true, func() error {
			moved, err = f.store.Rename(ctx, from, version, to, target, value, effects)
			return err
		})
		return moved, err
	})
	return err
}
