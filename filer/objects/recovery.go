package objects

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/filer/store"
)

// Recovery gives the keys of a bucket the state that they had in a linked bucket at a time. It is a rewind that also knows what was set aside.
// It deletes nothing permanently: a bucket without versioning sets aside what is replaced.
type Recovery struct {
	From   Link
	To     *Bucket // may be the bucket of From
	Time   time.Time
	Prefix string
	DryRun bool
}

// Run visits each key that does not look as it did, with the failure of its change. A failure stops no other key. Repeating a run does no harm.
func (r *Recovery) Run(ctx context.Context, visit func(*Rewound, error)) error {
	for from, more := "", true; more; more = from != "" {
		keys, next, err := r.read(ctx, from)
		if err != nil {
			return err
		}
		names := slices.Sorted(maps.Keys(keys))
		done, errs := make([]Rewound, len(names)), make([]error, len(names))
		var group errgroup.Group
		group.SetLimit(rewoundAtOnce)
		for i, key := range names {
			group.Go(func() error { done[i], errs[i] = r.recover(ctx, key, keys[key]); return nil })
		}
		if _ = group.Wait(); ctx.Err() != nil { // the other errors are in errs
			return ctx.Err()
		}
		for i := range done {
			if done[i].Action != "" || errs[i] != nil {
				visit(&done[i], errs[i])
			}
		}
		from = next
	}
	return nil
}

// recoveredKey is what a recovery has read of a key.
type recoveredKey struct {
	past
	current *Object // in the linked bucket
	// described says that an earlier description of a version may be set aside.
	described bool
}

// read returns the first keys from one on. next is the first key of the rest, or "". It reads the bucket first, because versions only
// move from there to those that are set aside.
func (r *Recovery) read(ctx context.Context, from string) (keys map[string]*recoveredKey, next string, _ error) {
	keys, end := map[string]*recoveredKey{}, endOf(r.Time)
	// of returns nil for a key that belongs to the next step.
	of := func(key string, limit int) *recoveredKey {
		if keys[key] == nil && (next == "" || key < next) {
			if len(keys) >= limit {
				next = key
			} else {
				keys[key] = &recoveredKey{past: past{end: end, horizon: r.From.b.horizon(), complete: true}}
			}
		}
		return keys[key]
	}
	for v, err := range r.From.b.Versions().scan(ctx, r.From.bucket, below(r.Prefix, from), false) {
		if err != nil {
			return nil, "", err
		}
		k, o := of(v.Key, rewoundInStep), v.Object // a copy, so that no page stays in memory
		if k == nil {
			break
		}
		if k.see(sighting{Object: &o}); o.IsCurrent() {
			k.current = &o
		}
	}
	for kept, err := range r.From.Aside(ctx, r.Prefix, store.Name{Key: from}) {
		if err != nil {
			return nil, "", err
		}
		k := of(kept.Key, 2*rewoundInStep) // also a key that was gone at the time: another bucket may have it from an earlier run
		if k == nil || next != "" && kept.Key >= next {
			break
		}
		if !r.concerns(kept) {
			continue
		}
		// A repair sets a version aside, and the bucket still has that version.
		if kept.Kind == KeptDescription || k.then.Object != nil && k.then.identity() == kept.identity() {
			k.described = true
		} else {
			kept.content.chunks = nil // a step has many keys
			k.see(sighting{&kept.Object, true})
		}
	}
	maps.DeleteFunc(keys, func(key string, _ *recoveredKey) bool { return next != "" && key >= next })
	return keys, next, nil
}

// concerns reports whether something was set aside after the time, and is about a version.
func (r *Recovery) concerns(k *Kept) bool {
	return k.At.UnixNano() >= endOf(r.Time) && (k.Kind == KeptVersion || k.Kind == KeptDescription)
}

func (r *Recovery) recover(ctx context.Context, key string, k *recoveredKey) (Rewound, error) {
	b := r.From.b
	now, err := r.complete(ctx, key, k)
	if err != nil {
		return Rewound{Key: key}, err
	}
	change := k.rewound(key, now)
	if change.Action != RewindRestore && (r.DryRun || change.Action != RewindDelete) {
		return change, nil
	}
	if change.Action == RewindRestore {
		var source *Object
		if source, err = r.From.withItsContent(ctx, change.then); err == nil {
			err = r.From.checkReadable(ctx, source)
		}
		if err == nil && !r.DryRun {
			err = r.From.copyInto(ctx, r.To, change.then, source, change.unchanged)
		}
	} else if err = LinkOf(b, r.To.Name).allowReplacing(ctx, key); err == nil {
		_, err = b.Versions().Delete(ctx, r.To.Name, key, DeleteOptions{Check: change.unchanged, Owner: r.To.Owner, setsAside: true})
	}
	err = change.settle(err)
	return change, err
}

// complete gives the version of the time its description of that time, and returns the current object in the target, or nil.
func (r *Recovery) complete(ctx context.Context, key string, k *recoveredKey) (now *Object, err error) {
	b := r.From.b
	if k.then.Object != nil {
		then := *k.then.Object
		then.Checksums = slices.Clone(then.Checksums) // reveal fills them in
		if k.then.Object = &then; k.described {
			err = r.describe(ctx, &then)
		}
		if r.To.Ownership == "" && r.To.Name != r.From.bucket {
			then.ACL = ""
		}
		if err = cmp.Or(err, b.crypter.reveal(ctx, &then, time.Now())); err != nil {
			return nil, err
		}
	}
	if r.To.Name != r.From.bucket {
		return b.find(ctx, r.To.Name, key)
	}
	return b.crypter.revealed(ctx, k.current, nil)
}

// describe applies the first description of a version that was set aside after the time.
func (r *Recovery) describe(ctx context.Context, o *Object) error {
	identity := o.identity()
	for kept, err := range r.From.asideOf(ctx, o.Key) {
		if err != nil {
			return err
		}
		if r.concerns(kept) && kept.isAbout(identity) {
			o.Headers, o.Metadata, o.Tags, o.ACL, o.StorageClass = kept.Headers, kept.Metadata, kept.Tags, kept.ACL, kept.StorageClass
			break
		}
	}
	return nil
}

// isAbout reports whether something is a version, or an earlier description of it.
func (k *Kept) isAbout(identity Sum) bool {
	return k.Kind == KeptVersion && k.identity() == identity || k.Kind == KeptDescription && k.ETag == hex.EncodeToString(identity[:])
}

// withItsContent finds a version again, in the bucket or among those that are set aside. After a repair, the last copy is the readable one.
// Errors: ErrNoVersion.
func (l Link) withItsContent(ctx context.Context, o *Object) (*Object, error) {
	identity := o.identity()
	found, err := l.b.Versions().at(ctx, l.bucket, o.Key, o.lineage.generation)
	if err != nil || found != nil && found.identity() == identity {
		return found, err
	}
	found = nil
	for kept, err := range l.asideOf(ctx, o.Key) {
		if err != nil {
			return nil, err
		}
		if kept.Kind == KeptVersion && kept.isAbout(identity) {
			found = &kept.Object
		}
	}
	if found == nil {
		return nil, ErrNoVersion
	}
	return found, nil
}

// copyInto writes the content of source with a description into a bucket, as a client would. What that replaces is set aside.
func (l Link) copyInto(ctx context.Context, to *Bucket, described, source *Object, check func(*Object) error) error {
	if err := LinkOf(l.b, to.Name).allowReplacing(ctx, source.Key); err != nil {
		return err
	}
	body, err := l.b.Versions().Stored(ctx, l.bucket, source)
	if err != nil {
		return err
	}
	defer body.Close()
	next := described.description()
	if to.Ownership == "" && to.Name != l.bucket {
		next.ACL = ""
	}
	_, err = l.b.Put(ctx, to.Name, next, body, source.Size, PutOptions{Check: check, CopyOf: source, setsAside: true})
	return err
}

// errNoAside refuses to set something aside where nothing would ever list or expire it.
var errNoAside = errors.New("the key was written just now: repeat the command")

// allowReplacing is allowAside, if a write of a key may replace a version.
func (l Link) allowReplacing(ctx context.Context, key string) error {
	in, _, err := l.b.catalog.recall(ctx, l.bucket)
	if err != nil || in.Site.Role != "" || in.Versioning == Enabled {
		return err
	}
	if latest, err := l.b.Versions().Latest(ctx, l.bucket, key); latest == nil {
		return err
	}
	return l.allowAside(ctx)
}

// allowAside prepares a bucket that has never had a link. As an unlinked bucket it keeps what is set aside, and lets that expire.
func (l Link) allowAside(ctx context.Context) error {
	return l.SetSite(ctx, func(in *Bucket) (Site, error) {
		return cmp.Or(in.Site, Site{Role: Unlinked, Term: rand.Text()}), in.Pending()
	})
}
