package tree

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	gopath "path"

	"weed/filer/store"
)

// Symbolic links come from trees that other filers have saved. No request creates a link. Only reads follow links: all other operations apply to the
// link itself.

const (
	linkTag  = "Seaweed-Link" // the tag that holds the link's target
	maxLinks = 40             // links followed for one path, as in Linux
)

// IsLink reports whether the entry is a symbolic link.
func (e *Entry) IsLink() bool { return e.Mode&fs.ModeSymlink != 0 }

// Follow resolves a path that is a link, or that is missing and may be below a link. e and err are the results of Find for the path. A link to a path
// for which isClosed is true yields store.ErrNotFound.
func (t *Tree) Follow(ctx context.Context, path store.Path, e *Entry, err error,
	isClosed func(context.Context, store.Path) (bool, error)) (store.Path, *Entry, error) {
	asked := path
	for range maxLinks {
		link := path
		for IsNotFound(err) && link != "/" { // the nearest existing ancestor may be a link to a directory
			link = parent(link)
			if e, _, err = t.Find(ctx, link); err == nil && !e.IsLink() {
				return path, nil, store.ErrNotFound
			}
		}
		if err != nil || !e.IsLink() {
			return path, e, err
		}
		target := e.Extended[linkTag]
		if !gopath.IsAbs(target) {
			target = gopath.Join(string(parent(link)), target)
		}
		below := path[len(link):]
		if path, _, err = ParsePath(gopath.Join(target, string(below))); err != nil || IsReserved(path) {
			return path, nil, store.ErrNotFound
		}
		if closed, err := isClosed(ctx, path); closed || err != nil {
			return path, nil, cmp.Or(err, store.ErrNotFound)
		}
		e, _, err = t.Find(ctx, path)
	}
	return asked, nil, fmt.Errorf("%w: too many symbolic links on the way to %s", ErrNothing, asked)
}
