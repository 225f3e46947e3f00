package tree

import (
	"context"
	"fmt"
	"slices"

	"weed/filer/codec"
	"weed/filer/store"
)

// Copy writes a new file with the content and attributes of the file at from. The new file gets its own chunks. It replaces
// an existing file only with overwrite.
func (t *Tree) Copy(ctx context.Context, from store.Path, q *Write, overwrite bool) error {
	e, _, err := t.Find(ctx, from)
	if err != nil {
		return err
	}
	if e.IsDir() {
		return fmt.Errorf("%w cp.from: %s is a directory, and files are copied one by one. A directory can be moved (mv.from)", ErrParameter, from)
	}
	defer t.chunks.Hold(e.Chunks).Release()
	free := func(old *Entry, err error) error {
		if err == nil && !overwrite {
			return fmt.Errorf("%w, or add overwrite=true", ErrExists)
		}
		return q.Condition.CheckTarget(old, err)
	}
	old, version, err := t.Find(ctx, q.Path)
	if err = free(old, err); err != nil && !IsNotFound(err) {
		return err
	}
	if !q.HasTTL && q.TTL.IsZero() {
		q.TTL, q.Place.TTL = e.TTL, e.TTL.String()
	}
	if err := t.Date(ctx, q); err != nil {
		return err
	}
	in, err := t.chunks.Copy(ctx, e.Chunks, e.MD5, q.Place, q.ChunkBytes, TypeOf(from, e))
	if err != nil {
		return err
	}
	_, err = t.Commit(ctx, &in, Change{Path: q.Path, Check: free, Compose: func(old *Entry) (*Entry, store.Effects, error) {
		made, effects, err := q.Compose(t.Now(), e.Mime, &in, old)
		if err != nil {
			return nil, effects, err
		}
		made.describeAs(e, q)
		return made, effects, CheckTags(made.Extended)
	}}, old, version)
	return err
}

// describeAs copies the attributes of another file, except for the attributes that the request sets.
func (e *Entry) describeAs(other *Entry, q *Write) {
	if !q.HasMode {
		e.Mode = other.Mode
	}
	if q.Mtime.IsZero() {
		e.Mtime = other.Mtime
	}
	e.UID, e.GID, e.Extended = other.UID, other.GID, Merge(other.Extended, q.Tags)
	if len(other.MD5) > 0 || slices.ContainsFunc(e.Chunks, func(c codec.Chunk) bool { return c.IsGap() }) {
		e.MD5 = other.MD5
	}
}
