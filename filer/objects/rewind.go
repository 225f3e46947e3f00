package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"weed/internal/bucket/sse"

	"golang.org/x/sync/errgroup"
)

const (
	// A step of a rewind ends after so many keys or bytes that need work.
	rewoundInStep, rewoundBytesInStep = 1000, 1 << 30
	rewoundAtOnce                     = 8
)

// RewindAction is what a rewind does with a key.
type RewindAction string

// The actions.
const (
	RewindRestore RewindAction = "restore" // copies the version of that time
	RewindDelete  RewindAction = "delete"  // adds a delete marker
	RewindGone    RewindAction = "gone"    // leaves the key, because the version of that time is not known any more
	RewindChanged RewindAction = "changed" // leaves the key, because a client has changed it during the rewind
)

// Rewound is a key that does not look as it did.
type Rewound struct {
	Key       string
	Action    RewindAction
	VersionID string // that is restored
	Size      int64

	latest, then *Object
}

// Source returns the version that is restored, without its content. It is nil for the other actions.
func (r *Rewound) Source() *Object { return r.then }

// RewindOptions select a step of a rewind.
type RewindOptions struct {
	To           time.Time // versions of the same millisecond count as older, because listings show no finer times
	Prefix, From string    // From is the first key
	DryRun       bool
	Owner        string // of new versions
	// May is asked before any key of the step changes. Its error ends the rewind.
	May func(*Rewound) error
}

// Rewind does one step of making a bucket look as it did at a time. It only adds versions and delete markers. next is From of the next step,
// or "" after the last one. Repeating a step does no harm. Errors: ErrNoBucket, ErrNotVersioned, and those of Put.
func (v Versions) Rewind(ctx context.Context, bucket string, opts RewindOptions) (keys []Rewound, next string, err error) {
	in, err := v.b.Bucket(ctx, bucket)
	if err == nil && in.Versioning != Enabled {
		err = fmt.Errorf("%s: %w", bucket, ErrNotVersioned)
	}
	if err == nil {
		keys, next, err = v.planRewind(ctx, bucket, &opts)
	}
	for i := 0; i < len(keys) && err == nil && opts.May != nil; i++ {
		err = opts.May(&keys[i])
	}
	if err != nil || opts.DryRun {
		return keys, next, err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(rewoundAtOnce)
	for i := range keys {
		group.Go(func() error { return v.rewind(ctx, bucket, &keys[i], opts.Owner) })
	}
	return keys, next, group.Wait()
}

func (v Versions) planRewind(ctx context.Context, bucket string, opts *RewindOptions) (keys []Rewound, next string, err error) {
	var key past
	seen, bytes, end := 0, int64(0), opts.To.Truncate(time.Millisecond).Add(time.Millisecond).UnixNano()
	finish := func() {
		if r := key.rewound(end); r.Action != "" {
			keys, bytes = append(keys, r), bytes+r.Size
		}
	}
	for one, err := range v.scan(ctx, bucket, below(opts.Prefix, opts.From), false) {
		if err != nil {
			return nil, "", err
		}
		if key.latest == nil || key.latest.Key != one.Key {
			if finish(); seen >= scannedInStep || len(keys) >= rewoundInStep || bytes >= rewoundBytesInStep {
				return keys, one.Key, nil
			}
			key = past{latest: &one.Object}
		}
		if key.then == nil { // a plain version is restored as an encrypted one in a bucket with a default, and must then look like it
			if err := v.contents.crypter.reveal(ctx, &one.Object, time.Now()); err != nil {
				return nil, "", err
			}
		}
		switch seen++; {
		case key.then != nil:
		case one.Modified.UnixNano() < end:
			key.then = &one.Object
		default:
			key.after = &one.Object
		}
	}
	finish()
	return keys, "", nil
}

// past is what a key's versions say about a time.
type past struct {
	latest *Object
	after  *Object // the oldest version after the time
	then   *Object // the newest version before the time
}

// rewound returns what has to happen to the key. Action is "" for nothing. end is the first nanosecond after the time.
func (p *past) rewound(end int64) Rewound {
	if p.after == nil {
		return Rewound{}
	}
	r := Rewound{Key: p.latest.Key, latest: p.latest}
	switch {
	case !p.isKnown(end):
		r.Action = RewindGone
	case p.then == nil || p.then.DeleteMarker:
		if !p.latest.DeleteMarker {
			r.Action = RewindDelete
		}
	case !p.latest.looksLike(p.then):
		r.Action, r.VersionID, r.Size, r.then = RewindRestore, p.then.Version(), p.then.Size, p.then
	}
	return r
}

// isKnown reports whether the version of the time is certain. Deleted versions leave a gap in the generations, and one of them may have been it.
func (p *past) isKnown(end int64) bool {
	after := p.after.lineage
	if p.then == nil {
		return after.born >= end
	}
	missing := after.generation - p.then.lineage.generation - 1
	return missing == 0 || missing == 1 && after.previous >= end
}

func (o *Object) looksLike(other *Object) bool {
	return !o.DeleteMarker && o.ETag == other.ETag && o.Size == other.Size && o.StorageClass == other.StorageClass && o.ACL == other.ACL &&
		(o.Encryption.Same(other.Encryption) || other.veil == nil) &&
		maps.Equal(o.Headers, other.Headers) && maps.Equal(o.Metadata, other.Metadata) && maps.Equal(o.Tags, other.Tags)
}

// rewind carries out the action for one key, or replaces it by the reason against that.
func (v Versions) rewind(ctx context.Context, bucket string, r *Rewound, owner string) (err error) {
	unchanged := func(now *Object) error {
		if was := r.latest.current(); (now == nil) != (was == nil) || now != nil && now.VersionID != was.VersionID {
			return errOutdated
		}
		return nil
	}
	switch r.Action {
	case RewindDelete:
		_, err = v.Delete(ctx, bucket, r.Key, DeleteOptions{Check: unchanged, Owner: owner, onlyAdds: true})
	case RewindRestore:
		err = v.restore(ctx, bucket, r, owner, unchanged)
	default:
	}
	switch {
	case errors.Is(err, errOutdated):
		r.Action = RewindChanged
	case errors.Is(err, ErrNoVersion), errors.Is(err, sse.ErrNoKey):
		r.Action = RewindGone
	case err != nil:
		return fmt.Errorf("%q: %w", r.Key, err)
	}
	return nil
}

// restore copies the content. Chunks have one owner, so the new version survives the deletion of its source.
func (v Versions) restore(ctx context.Context, bucket string, r *Rewound, owner string, check func(*Object) error) error {
	old, err := v.Head(ctx, bucket, r.Key, r.VersionID)
	if err != nil {
		return err
	}
	body, err := v.Stored(ctx, bucket, old)
	if errors.Is(err, ErrGone) { // the version may have been deleted just now
		_, missing := v.Head(ctx, bucket, r.Key, r.VersionID)
		err = cmp.Or(missing, err)
	}
	if err != nil {
		return err
	}
	defer body.Close()
	next := old.description()
	if old.ACL == "" { // a list is about the owner, too
		next.Owner = owner
	}
	_, err = v.b.Put(ctx, bucket, next, body, old.Size, PutOptions{Check: check, onlyAdds: true, CopyOf: old})
	return err
}
