package filer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	gopath "path"

	"weed/filer/objects"
	"weed/filer/store"
)

// Symbolic links come with trees that other filers have saved. No request makes one, and only reads follow them: all else
// is about the link itself.

const (
	linkTag  = "Seaweed-Link" // the tag that holds what a link leads to
	maxLinks = 40             // on the way to one file, as Linux has it
)

func (e *Entry) isLink() bool { return e.Mode&fs.ModeSymlink != 0 }

// follow finds what a path leads to that is itself a link, or not there and may lie below one. e and err are what was found
// at the path.
func (f *Filer) follow(ctx context.Context, path store.Path, e *Entry, err error) (store.Path, *Entry, error) {
	asked := path
	for range maxLinks {
		link := path
		for isNotFound(err) && link != "/" { // the nearest that is there may be a link to a directory
			link = parent(link)
			if e, _, err = f.find(ctx, link); err == nil && !e.isLink() {
				return path, nil, store.ErrNotFound
			}
		}
		if err != nil || !e.isLink() {
			return path, e, err
		}
		target := e.Extended[linkTag]
		if !gopath.IsAbs(target) {
			target = gopath.Join(string(parent(link)), target)
		}
		below := path[len(link):]
		if path, _, err = parsePath(gopath.Join(target, string(below))); err != nil || isReserved(path) {
			return path, nil, store.ErrNotFound
		}
		if closed, err := f.needsKey(ctx, path); closed || err != nil {
			return path, nil, cmp.Or(err, store.ErrNotFound)
		}
		e, _, err = f.find(ctx, path)
	}
	return asked, nil, fmt.Errorf("%w: too many symbolic links on the way to %s", errNothing, asked)
}

// needsKey reports whether a path is that of S3 buckets. A link leads to none: nobody has asked its reader for a key, and files
// are in the tree while a directory becomes a bucket.
func (f *Filer) needsKey(ctx context.Context, path store.Path) (bool, error) {
	if path == bucketsDir {
		return f.hasBuckets(ctx)
	}
	in, _, err := f.bucketAt(ctx, path)
	if errors.Is(err, objects.ErrConverting) {
		return true, nil
	}
	return in != nil, err
}
