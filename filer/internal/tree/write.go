package tree

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"weed/filer/codec"
	"weed/filer/internal/chunks"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/cluster/trustedtime"
	"weed/internal/task/retry"
)

// Write describes a write to a file, without its content.
type Write struct {
	Path       store.Path
	Condition  Condition
	Kind       WriteKind
	Offset     int64 // used if Kind is Overlays
	Mode       fs.FileMode
	HasMode    bool
	Mtime      time.Time // zero: the time of the write
	Place      chunks.Placement
	TTL        blob.TTL
	HasTTL     bool // the request names TTL, so zero means that the file never expires
	ChunkBytes int64
	Tags       map[string]string
	Started    time.Time
	Born       time.Time // the time to live counts from here
}

// Date sets q.Born. It comes before the upload, so that the file does not outlive its first chunk. Errors: trustedtime.ErrUnknown.
func (t *Tree) Date(ctx context.Context, q *Write) error {
	if !q.TTL.IsZero() || trustedtime.IsUnset(t.now()) {
		if err := t.clock.Await(ctx); err != nil {
			return err
		}
	}
	q.Born = t.Latest()
	return nil
}

// Keep writes the entry for an uploaded content. old and version describe the entry at the path before the upload.
func (t *Tree) Keep(ctx context.Context, q *Write, mime string, in *chunks.Pending, old *Entry, version store.Version) (_ *Entry, err error) {
	c := Change{
		Path:    q.Path,
		Check:   q.Condition.CheckTarget,
		Compose: func(old *Entry) (*Entry, store.Effects, error) { return q.Compose(t.Now(), mime, in, old) },
	}
	if q.Kind == Appends && old != nil && in.Size > 0 {
		if m := t.prepareMerge(ctx, q, old, &in.Chunks[0]); m != nil {
			defer func() { t.endMerge(q.Path, m, err) }()
			c.Compose = m.into(c.Compose)
		}
	}
	return t.Commit(ctx, in, c, old, version)
}

// Change describes how uploaded chunks are added to the tree.
type Change struct {
	Path store.Path
	// Check gets the results of Find after a conflict, and returns an error to refuse the change. store.ErrNotFound is not a refusal.
	Check func(old *Entry, err error) error
	// Compose builds the entry that replaces old. old may be nil or expired.
	Compose func(old *Entry) (*Entry, store.Effects, error)
}

// Commit applies a change, and retries if other clients change the path meanwhile. It always settles the upload. old and version are the results of
// the caller's last Find.
func (t *Tree) Commit(ctx context.Context, in *chunks.Pending, c Change, old *Entry, version store.Version) (*Entry, error) {
	var e *Entry
	var effects store.Effects
	uses, stale := in.Uses(), false
	err := retry.While(IsConflict, func() (err error) {
		if stale {
			old, version, err = t.Find(ctx, c.Path)
			if err = c.Check(old, err); err != nil && !IsNotFound(err) {
				return err
			}
		}
		stale = true
		if e, effects, err = c.Compose(old); err != nil {
			return err
		}
		effects.Uses = append(slices.Clip(uses), effects.Uses...)
		_, err = t.PutRecord(ctx, c.Path, version, store.Record{Value: e.Encode()}, effects)
		return err
	})
	if in.Settle(err); err != nil {
		return nil, err
	}
	if len(effects.Drops) > 0 {
		t.chunks.Collect()
	}
	return e, nil
}

// Compose builds the entry that results from the write and replaces old. old may be nil or expired.
func (q *Write) Compose(now Moment, mime string, in *chunks.Pending, old *Entry) (*Entry, store.Effects, error) {
	mtime := q.Mtime
	if mtime.IsZero() {
		mtime = now.Stamp
	}
	var effects store.Effects
	if old != nil && old.Expired(now.Cutoff) {
		effects.Drops = old.FIDs()
		old = nil
	}
	if old != nil && q.Keeps(old) {
		e, err := q.extend(old, mime, in)
		if err == nil {
			e.Mtime = mtime
			effects.Drops = append(effects.Drops, without(old.FIDs(), e.FIDs())...)
		}
		return e, effects, err
	}
	e := &Entry{Mtime: mtime, Crtime: now.Stamp, Mode: q.Mode, Mime: mime + in.Mime, Replication: q.Place.Replication,
		Collection: q.Place.Collection, TTL: q.TTL, MD5: in.MD5[:], Extended: q.Tags, Chunks: in.Chunks}
	if d := q.TTL.Duration(); d > 0 {
		if e.Expires = q.Born.Add(d).Unix(); e.Expired(now.Cutoff) {
			return nil, store.Effects{}, fmt.Errorf("%w ttl: it expired before the upload had finished", ErrParameter)
		}
	}
	if q.Kind == Overlays {
		e.Chunks = overlay(nil, q.Offset, in.Chunks)
		if q.Offset > 0 { // the type can't be guessed from the middle of a file
			e.Mime = mime
		}
	}
	if old != nil {
		e.Crtime, e.UID, e.GID = old.Crtime, old.UID, old.GID
		if !q.HasMode {
			e.Mode = old.Mode
		}
		if q.Kind == Overlays { // keep the parts that were uploaded concurrently
			e.Chunks = overlay(between(old.Chunks, q.Started, now.Stamp.Add(trustedtime.MaxSkew)), 0, in.Chunks)
		}
		effects.Drops = append(effects.Drops, without(old.FIDs(), e.FIDs())...)
	}
	if len(e.Chunks) != len(in.Chunks) {
		e.MD5 = nil
	}
	return e, effects, CheckSize(e)
}

// extend returns old with the request's bytes in it.
func (q *Write) extend(old *Entry, mime string, in *chunks.Pending) (*Entry, error) {
	if q.TTL != old.TTL { // the file was replaced during the upload
		return nil, ErrLifetime
	}
	e := *old
	if q.Kind == Overlays {
		e.Chunks = overlay(old.Chunks, q.Offset, in.Chunks)
		if q.Offset == 0 && e.Mime == "" { // only the beginning shows the type
			e.Mime = mime + in.Mime
		}
	} else {
		e.Chunks = slices.Concat(old.Chunks, in.Chunks)
	}
	switch {
	case len(in.Chunks) == 0:
	case len(e.Chunks) == len(in.Chunks): // no old chunk is left
		e.MD5 = in.MD5[:]
	default:
		e.MD5 = nil
	}
	e.Extended = Merge(old.Extended, q.Tags)
	return &e, errors.Join(CheckTags(e.Extended), CheckSize(&e))
}

// ChunkValueBytes is the most space that a whole-blob chunk takes in an encoded entry.
const ChunkValueBytes = 48

// CheckSize refuses an entry whose encoded value may exceed the store's limit.
func CheckSize(e *Entry) error {
	chunkBytes := ChunkValueBytes
	if slices.ContainsFunc(e.Chunks, func(c codec.Chunk) bool { return !c.IsBlob() }) {
		chunkBytes = 64
	}
	if len(e.Chunks)*chunkBytes > store.MaxValueBytes-128<<10 {
		return ErrTooManyParts
	}
	return nil
}

// without returns the elements of list that are not in kept.
func without(list, kept []string) []string {
	if len(list) == 0 {
		return nil
	}
	in := make(map[string]bool, len(kept))
	for _, k := range kept {
		in[k] = true
	}
	var rest []string
	for _, one := range list {
		if !in[one] {
			rest = append(rest, one)
		}
	}
	return rest
}
