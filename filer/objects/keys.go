package objects

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"weed/filer/store"
	"weed/internal/bucket/sse"
)

// WithKeys lets the buckets encrypt and decrypt objects with a ring, and returns them. It must come before their first use.
func (b *Buckets) WithKeys(ring *sse.Ring) *Buckets {
	b.crypter.ring = ring
	return b
}

// Keys does what concerns both the named encryption keys and the objects.
type Keys struct {
	crypter       *crypter
	ringReadAfter *sync.Map // bucket -> store.Version: see keeps
	b             *Buckets  // whose objects need the keys
}

// Keys returns the encryption keys of the buckets.
func (b *Buckets) Keys() Keys { return b.keys }

// SetRule sets the encryption of a bucket's new objects. It refuses a rule that would make every write fail.
// Errors: those of ChangeBucket and of sse.Ring.NewKey.
func (k Keys) SetRule(ctx context.Context, bucket string, rule sse.Rule) error {
	_, err := k.b.ChangeBucket(ctx, bucket, func(in *Bucket) error {
		in.Encryption = rule
		if err := k.b.catalog.gate.fitBucket(ctx, in); err != nil {
			return err
		}
		var trial Object
		if err := k.crypter.begin(ctx, in, &trial); err != nil {
			return err
		}
		return k.keeps(ctx, in, &trial)
	})
	return err
}

// Admit returns the error that Put would return for the encryption of an object, before it reads the body.
func (k Keys) Admit(ctx context.Context, in *Bucket, asked sse.Choice) error {
	return k.crypter.begin(ctx, in, &Object{Encryption: asked})
}

// Chosen returns the encryption that a new object would show.
func (k Keys) Chosen(ctx context.Context, in *Bucket, asked sse.Choice) (sse.Choice, error) {
	o := Object{Encryption: in.Encryption.Apply(asked).Stored()}
	err := k.b.catalog.gate.fit(ctx, &o)
	return o.Encryption, err
}

// keeps refuses an object whose named key is being deleted, or is gone. The change that relies on it must be conditional on in.
//
// A deletion marks the key, gives every bucket a new version, and then looks for objects. The ring is read after each version of a bucket.
// So a change either sees the mark, or is committed before the search.
func (k Keys) keeps(ctx context.Context, in *Bucket, o *Object) error {
	ring := k.crypter.ring
	if o.Encryption.Mode != sse.KMS || o.Encryption.Key == sse.DefaultKey {
		return nil
	}
	if ring == nil {
		return sse.ErrNoSecret
	}
	if seen, _ := k.ringReadAfter.Load(in.Name); seen != in.version {
		if err := ring.Refresh(ctx); err != nil {
			return err
		}
		k.ringReadAfter.Store(in.Name, in.version)
	}
	return ring.Keeps(ctx, o.veil.envelope)
}

// KeyUse says what needs a named key.
type KeyUse struct {
	Versions, Locked int64  // Versions includes unfinished uploads, and the locked versions
	Example          string // bucket/key of a locked version, or else of any version
	DefaultOf        string // a bucket whose rule names the key
}

func (u *KeyUse) refusal(name string, force bool) error {
	switch {
	case u.Locked > 0:
		return fmt.Errorf("%w: locked versions need %s, such as %q (%d in all)", ErrKeyInUse, name, u.Example, u.Locked)
	case u.DefaultOf != "":
		return fmt.Errorf("%w: %s is the default of the bucket %s: change that with s3.bucket.encryption", ErrKeyInUse, name, u.DefaultOf)
	case u.Versions > 0 && !force:
		return fmt.Errorf("%w: objects, versions or uploads need %s, such as %q (%d in all). With -force they become unreadable permanently",
			ErrKeyInUse, name, u.Example, u.Versions)
	}
	return nil
}

// Delete deletes a named key. With force it deletes a key that versions need, unless one of them is locked. It reads all buckets twice.
// Errors: ErrKeyInUse, and those of sse.Ring.Delete.
func (k Keys) Delete(ctx context.Context, name string, force bool) (use KeyUse, err error) {
	ring := k.crypter.ring
	if ring == nil {
		return use, sse.ErrNoSecret
	}
	if name == sse.DefaultKey {
		return use, sse.ErrDefault
	}
	search := func(fence bool) error {
		key, err := ring.Find(ctx, name)
		if err == nil && (fence || !key.Deleting) { // only ring.Delete removes the mark of an interrupted deletion
			use, err = k.search(ctx, &key, fence)
		}
		if err != nil {
			return err
		}
		return use.refusal(name, force)
	}
	if err := search(false); err != nil { // most refusals come here, and disturb no writer
		return use, err
	}
	err = ring.Delete(ctx, name, func() error { return search(true) })
	return use, err
}

func (k Keys) search(ctx context.Context, key *sse.Info, fence bool) (use KeyUse, err error) {
	for after := ""; ; {
		list, err := k.b.Buckets(ctx, "", after, scannedAtOnce)
		for i := 0; i < len(list) && err == nil; i++ {
			in := &list[i]
			if after = in.Name; fence {
				in, err = k.b.ChangeBucket(ctx, in.Name, func(*Bucket) error { return nil })
			}
			if err == nil {
				err = k.searchBucket(ctx, in, key, &use)
			}
			if errors.Is(err, ErrNoBucket) {
				err = nil
			}
		}
		if err != nil || len(list) < scannedAtOnce {
			return use, err
		}
	}
}

func (k Keys) searchBucket(ctx context.Context, in *Bucket, key *sse.Info, use *KeyUse) error {
	if in.Encryption.Apply(sse.Choice{}).Key == key.Name {
		use.DefaultOf = in.Name
	}
	now := k.b.cutoff()
	note := func(o *Object, locked bool) {
		if o.veil == nil || !slices.Contains(key.Versions, o.veil.envelope.Version()) {
			return
		}
		if use.Versions++; locked {
			use.Locked++
		}
		if locked || use.Locked == 0 {
			use.Example = in.Name + "/" + o.Key
		}
	}
	for u, err := range k.b.eachUpload(ctx, in.Name, "") {
		if err != nil {
			return err
		}
		note(&u.Object, false)
	}
	for one, err := range k.b.Versions().scan(ctx, in.Name, below("", ""), true) {
		if err != nil {
			return err
		}
		note(&one.Object, one.Lock.Active(now))
	}
	for kept, err := range LinkOf(k.b, in.Name).Aside(ctx, "", store.Name{}) { // last, because versions move there
		if err != nil {
			return err
		}
		note(&kept.Object, kept.isRetained(now))
	}
	return nil
}
