package tree

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"

	"weed/filer/internal/chunks"
	"weed/filer/store"
	"weed/internal/wire"
)

// errKept refuses a change that would replace a file.
var errKept = errors.New("a file is there")

// Restore writes a saved entry at q.Path. A file gets new chunks from content.
func (t *Tree) Restore(ctx context.Context, q *Write, saved *Entry, item *wire.RestoreItem, content io.Reader) (wire.RestoreOutcome, error) {
	if q.Path == "/" || saved.Expired(t.cutoff()) {
		return wire.Skipped, nil
	}
	free := func(old *Entry, err error) error {
		if err == nil && (!item.Overwrite || old.IsDir() || saved.IsDir()) {
			return errKept
		}
		return q.Condition.CheckTarget(old, err)
	}
	old, version, err := t.Find(ctx, q.Path)
	if err == nil && old.isLike(saved) {
		return wire.Same, nil
	}
	switch err = free(old, err); {
	case err != nil && !IsNotFound(err):
		return outcomeOf(err)
	case item.Probe:
		return wire.Restored, nil
	case saved.IsDir():
		return outcomeOf(t.Load(ctx, q.Path, saved))
	}
	q.TTL, q.Place.TTL = saved.TTL, saved.TTL.String()
	if err := t.Date(ctx, q); err != nil {
		return "", err
	}
	in, err := t.chunks.Write(ctx, content, saved.Size(), q.Place, q.ChunkBytes, TypeOf(q.Path, saved))
	if err != nil {
		return "", err
	}
	if in.Mime = ""; in.Size != saved.Size() {
		in.Abort()
		return "", fmt.Errorf("%w: the content has %d bytes instead of %d", chunks.ErrSource, in.Size, saved.Size())
	}
	_, err = t.Commit(ctx, &in, Change{Path: q.Path, Check: free, Compose: func(old *Entry) (*Entry, store.Effects, error) {
		made, effects, err := q.Compose(t.Now(), saved.Mime, &in, old)
		if err == nil {
			made.describeAs(saved, q)
			made.Crtime, made.Expires, made.MD5 = saved.Crtime, saved.Expires, saved.MD5
		}
		return made, effects, err
	}}, old, version)
	return outcomeOf(err)
}

func outcomeOf(err error) (wire.RestoreOutcome, error) {
	if errors.Is(err, errKept) || errors.Is(err, store.ErrNotDirectory) { // a file has the place of a parent
		return wire.Kept, nil
	}
	return wire.Restored, err
}

// isLike reports whether a restore has nothing to do. Every change of a file's content sets its MD5 or its time.
func (e *Entry) isLike(saved *Entry) bool {
	if e.IsDir() || saved.IsDir() {
		return e.IsDir() == saved.IsDir()
	}
	return e.Size() == saved.Size() && e.Mtime.Equal(saved.Mtime) && bytes.Equal(e.MD5, saved.MD5) && maps.Equal(e.Extended, saved.Extended)
}
