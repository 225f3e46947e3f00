package objects

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"

	"weed/filer/codec"
	"weed/filer/store"
	"weed/internal/bucket/sse"
	"weed/internal/wire"
)

// Saved is a version in a backup.
type Saved struct {
	Row    *store.Row
	Latest bool
	Chunks []codec.Chunk // of its whole content, as that is stored
	Parts  []wire.RestorePart
}

// EachSaved visits the versions of a bucket that nobody changes, or only those of one key. The latest version of a key comes first.
func (v Versions) EachSaved(ctx context.Context, bucket, only string, visit func(*Saved) error) error {
	want, previous := store.PageRequest{PageOptions: store.PageOptions{Prefix: only, Limit: scannedAtOnce, Bodies: true}, OneKey: only != ""}, ""
	for more := true; more; {
		page, err := v.rows(ctx, bucket, want)
		for i := 0; i < len(page.Rows) && err == nil; i++ {
			saved := &Saved{Row: &page.Rows[i], Latest: page.Rows[i].Key != previous}
			var o *Object
			if o, err = objectOf(saved.Row); err == nil {
				saved.Chunks = o.content.chunks
				err = v.eachPart(ctx, bucket, o, func(part *store.Row, chunks []codec.Chunk) error {
					saved.Chunks = append(saved.Chunks, chunks...)
					saved.Parts = append(saved.Parts, wire.RestorePart{Number: PartNumber(part.ID), Head: part.Head})
					return nil
				})
			}
			if previous = saved.Row.Key; err == nil {
				err = visit(saved)
			}
		}
		if err != nil {
			return err
		}
		want.From, more = page.Next, page.More
	}
	return nil
}

// Restorer writes the items of a backup into buckets.
type Restorer struct {
	contents *contents
	gate     *gate
	b        *Buckets
}

// NewRestorer returns the restorer of some buckets.
func NewRestorer(b *Buckets) Restorer {
	return Restorer{contents: &b.contents, gate: &b.catalog.gate, b: b}
}

// harmlessSettings are the settings of the gateway that grant nothing.
var harmlessSettings = []string{"region", "tags", "cors", "public"}

// Bucket creates a saved bucket, unless one of its name exists. Lifecycle rules and notifications are left out: they would act on the restored objects at once.
func (r Restorer) Bucket(ctx context.Context, item *wire.RestoreItem) (wire.RestoreOutcome, error) {
	if _, err := r.b.Bucket(ctx, item.Bucket); !errors.Is(err, ErrNoBucket) {
		return wire.Same, err
	}
	saved, err := decodeBucket(item.Bucket, item.Value)
	if err != nil {
		return "", ofRequest(err)
	}
	next := *saved // so a new setting is restored unless it is cleared here
	if next.Lifecycle, next.extended, next.Site = "", false, saved.Site.loaded(); item.Private {
		next.Site = Site{}
		next.Locking, next.Quota, next.Ownership, next.ImportedFrom, next.Importing = Locking{}, store.Usage{}, "", "", false
		maps.DeleteFunc(next.Settings, func(name, _ string) bool { return !slices.Contains(harmlessSettings, name) })
	} else {
		delete(next.Settings, settingConverting)
		delete(next.Settings, settingEvents)
	}
	err = r.withKeys(ctx, item, func() error { return r.b.Keys().Admit(ctx, &next, sse.Choice{}) })
	if err == nil {
		_, err = r.b.Create(ctx, item.Bucket, next)
	}
	return wire.Restored, err
}

// withKeys adds the encryption keys of the backup if check misses a key. Otherwise keys that were deleted since stay deleted.
func (r Restorer) withKeys(ctx context.Context, item *wire.RestoreItem, check func() error) error {
	err := check()
	if errors.Is(err, sse.ErrNoKey) && len(item.EncryptionKeys) > 0 {
		if err = r.contents.crypter.ring.Import(ctx, item.EncryptionKeys); err == nil {
			err = check()
		}
	}
	return err
}

// How a saved version joins a bucket.
type joining int

const (
	notAtAll joining = iota
	asItWas          // with its id and its time
	asNew            // as a write of a client
)

// judge decides on a saved version. Only an overwrite changes the current object of a key.
func (m *mutation) judge(saved, latest *Object, item *wire.RestoreItem) (joining, wire.RestoreOutcome, error) {
	versioned, now := m.in.Versioning != Unversioned, latest.current()
	switch {
	case item.Latest && latest == nil && versioned:
		return asItWas, wire.Restored, nil
	case item.Latest && saved.DeleteMarker:
		return notAtAll, wire.Skipped, nil
	case item.Latest && now != nil && now.isLike(saved):
		return notAtAll, wire.Same, nil
	case item.Latest && now != nil && !item.Overwrite:
		return notAtAll, wire.Kept, nil
	case item.Latest:
		return asNew, wire.Restored, nil
	case !versioned || latest == nil || latest.lineage.born != saved.lineage.born || latest.lineage.generation <= saved.lineage.generation:
		return notAtAll, wire.Skipped, nil // the key has another history
	}
	switch rival, err := m.rival(saved); {
	case errors.Is(err, errTaken):
		return notAtAll, wire.Skipped, nil
	case err != nil || rival != nil:
		return notAtAll, wire.Same, err
	}
	return asItWas, wire.Restored, nil
}

// isLike reports whether a version has the content and the description of a saved one. The saved ETag of an encrypted version is masked, but its key is its own.
func (o *Object) isLike(saved *Object) bool {
	if !maps.Equal(o.Tags, saved.Tags) || !maps.Equal(o.Metadata, saved.Metadata) || !maps.Equal(o.Headers, saved.Headers) {
		return false
	}
	if saved.veil != nil {
		return o.envelope() == saved.envelope()
	}
	return o.Size == saved.Size && o.ETag == saved.ETag
}

// Version writes a saved version with new chunks. content is that of Saved.Chunks. Errors: those of Put, and ErrLocked.
func (r Restorer) Version(ctx context.Context, item *wire.RestoreItem, content io.Reader) (outcome wire.RestoreOutcome, err error) {
	saved, err := objectOf(&store.Row{Name: store.Name{Key: item.Key}, Head: item.Value, Body: item.Body})
	if err = cmp.Or(checkKey(item.Key), ofRequest(err)); err != nil {
		return "", err
	}
	if err := r.gate.admitSaved(ctx, saved.portable()); err != nil {
		return "", err
	}
	var in *Bucket
	decide := func(m *mutation) (how joining, latest *Object, err error) {
		if latest, err = m.latest(saved.Key); err == nil {
			how, outcome, err = m.judge(saved, latest, item)
		}
		return how, latest, err
	}
	_, err = r.b.mutate(ctx, asRestore{}, item.Bucket, func(m *mutation) error {
		how, latest, err := decide(m)
		if in = m.in; err != nil || how == notAtAll || saved.DeleteMarker {
			return err
		}
		return m.admits(&Object{}, saved.Size, latest)
	})
	if err != nil || outcome != wire.Restored || item.Probe {
		return outcome, err
	}
	a, err := r.prepare(ctx, in, saved, item)
	if err != nil {
		return "", err
	}
	a.content = content
	err = a.run(ctx, func(m *mutation, next Object) error {
		how, latest, err := decide(m)
		if err != nil || how == notAtAll {
			return err
		}
		if item.Private || m.in.Ownership == "" {
			next.ACL = ""
		}
		return m.join(how, next, saved, latest)
	})
	return outcome, err
}

// prepare gives a bucket and the ring what a saved version needs, and returns its arrival.
func (r Restorer) prepare(ctx context.Context, in *Bucket, saved *Object, item *wire.RestoreItem) (*arrival, error) {
	if ring := r.contents.crypter.ring; saved.veil != nil && ring != nil {
		if err := r.withKeys(ctx, item, func() error { return ring.Keeps(ctx, saved.veil.envelope) }); err != nil {
			return nil, err
		}
	}
	a := &arrival{b: r.b, by: asRestore{}, bucket: in.Name, version: saved, encrypt: in.Encryption.Apply(sse.Choice{})}
	for _, p := range item.Parts {
		part, err := decodeObject(p.Head, nil)
		if err != nil {
			return nil, ofRequest(err)
		}
		a.parts = append(a.parts, Part{Number: p.Number, Object: *part})
	}
	return a, r.b.Versions().allowAlias(ctx, a.by, in.Name, saved)
}

func (m *mutation) join(how joining, next Object, saved, latest *Object) error {
	if next.veil == nil && !next.DeleteMarker && m.in.Encryption.Mode != sse.None {
		return ErrNowEncrypted
	}
	if m.in.Locking.Enabled && saved.Lock.Active(m.cutoff) {
		if next.Lock = saved.Lock; !next.Lock.Until.After(m.cutoff) {
			next.Lock = Lock{Hold: true}
		}
	}
	if how == asNew {
		return m.add(latest, &next)
	}
	if err := m.b.Keys().keeps(m.ctx, m.in, &next); err != nil {
		return err
	}
	next.VersionID, next.lineage, next.Modified = saved.VersionID, saved.lineage, saved.Modified
	return m.settle(nil, &next)
}
