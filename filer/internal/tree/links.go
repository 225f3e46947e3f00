package tree

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	gopath "path"

	"weed/filer/store"
)

// Symbolic links come with trees that other filers have saved. No request makes one, and only reads follow them: all else
// is about the link itself.

const (
	linkTag  = "Seaweed-Link" // the tag that holds what a link leads to
	maxLinks = 40             // on the way to one file, as Linux has it
)

func (e *Entry) IsLink() bool { return e.Mode&fs.ModeSymlink != 0 }

// Follow finds what a path leads to that is itself a link, or not there and may lie below one. e and err are what was found
// at the path. No link leads to a path for which isClosed is true.
func (t *Tree) Follow(ctx context.Context, path store.Path, e *Entry, err error,
	isClosed func(context.Context, store.Path) (bool, error)) (store.Path, *Entry, error) {
	asked := path
	for range maxLinks {
		link := path
		for IsNotFound(err) && link != "/" { // the nearest that is there may be a link to a directory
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
