package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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

	now, then *Object // the current object, and the version of the time; each may be nil
}

// Source returns the version that is restored, without its content. It is nil for the other actions.
func (r *Rewound) Source() *Object { return r.then }

// Replaces returns the version that is current before the rewind, or "" if the key has no object.
func (r *Rewound) Replaces() string {
	if r.now == nil {
		return ""
	}
	return r.now.Version()
}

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
	var latest *Object
	seen, bytes := 0, int64(0)
	finish := func() {
		if key.after.Object == nil && key.misdated.Object == nil { // the key has not changed
			return
		}
		if r := key.rewound(latest.Key, latest.current()); r.Action != "" {
			keys, bytes = append(keys, r), bytes+r.Size
		}
	}
	for one, err := range v.scan(ctx, bucket, below(opts.Prefix, opts.From), false) {
		if err != nil {
			return nil, "", err
		}
		if latest == nil || latest.Key != one.Key {
			if finish(); seen >= scannedInStep || len(keys) >= rewoundInStep || bytes >= rewoundBytesInStep {
				return keys, one.Key, nil
			}
			key, latest = past{end: endOf(opts.To), horizon: v.b.horizon()}, &one.Object
		}
		if seen++; key.then.Object != nil { // the other versions are older
			continue
		}
		if err := v.contents.crypter.reveal(ctx, &one.Object, time.Now()); err != nil {
			return nil, "", err
		}
		key.see(sighting{Object: &one.Object})
	}
	finish()
	return keys, "", nil
}

// rewind carries out the action for one key.
func (v Versions) rewind(ctx context.Context, bucket string, r *Rewound, owner string) (err error) {
	switch r.Action {
	case RewindDelete:
		_, err = v.Delete(ctx, bucket, r.Key, DeleteOptions{Check: r.unchanged, Owner: owner, onlyAdds: true})
	case RewindRestore:
		err = v.restore(ctx, bucket, r, owner)
	default:
	}
	return r.settle(err)
}

// settle takes the outcome of the action. If that is a reason against the action, the reason replaces it.
func (r *Rewound) settle(err error) error {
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
func (v Versions) restore(ctx context.Context, bucket string, r *Rewound, owner string) error {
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
	_, err = v.b.Put(ctx, bucket, next, body, old.Size, PutOptions{Check: r.unchanged, onlyAdds: true, CopyOf: old})
	return err
}
