package objects

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"weed/filer/codec"
	"weed/filer/store"
)

// KeptKind says what was set aside.
type KeptKind byte

// The kinds.
const (
	KeptVersion     KeptKind = iota + 1 // a version with its content, or a delete marker
	KeptDescription                     // the earlier tags, headers, lock and ACL of a version
	KeptSettings                        // the earlier settings of the bucket
	KeptNote                            // only says that a former home had changed the key, probably by a deletion
)

const (
	// The ID of a row is the time in 8 bytes, the kind, and 3 random bytes.
	asideIDBytes = 12
	keptUnsent   = 0x80 // is added to the kind
	settingsKey  = "(settings)"
	// asideOfKeyAtOnce is small, because a page may also have longer keys with the same prefix.
	asideOfKeyAtOnce = 32
)

// NoteUnsent is the name of a note that exists while something is set aside as unsent, and not acknowledged. See Link.ReviewUnsent.
const NoteUnsent = "unsent"

// Kept is something that a mirror has set aside. It is in no listing, quota or digest.
type Kept struct {
	Object
	ID     string // of its row
	At     time.Time
	Kind   KeptKind
	Unsent bool // it was written here, and may never have reached the other site. It does not expire
}

// RetainedUntil returns the end of the time in which nobody may delete it, or the zero time.
func (k *Kept) RetainedUntil(now time.Time) time.Time {
	if !k.isRetained(now) {
		return time.Time{}
	}
	return k.Lock.Until
}

// isRetained reports whether nobody may delete it. The home or the administrator may lift all other locks.
func (k *Kept) isRetained(now time.Time) bool {
	return k.Kind == KeptVersion && k.Lock.Mode == Compliance && k.Lock.retains(now)
}

// keep writes a row of Aside. The row owns the content of o from then on.
func (m *mutation) keep(o *Object, kind KeptKind, unsent bool) error {
	if o.lacksContent() {
		return errPartial
	}
	if m.in.Site.Role == "" {
		return errNoAside
	}
	id := append(binary.BigEndian.AppendUint64(nil, uint64(m.now.UnixNano())), byte(kind), 0, 0, 0)
	if _, _ = rand.Read(id[9:]); unsent { // it never fails
		id[8] |= keptUnsent
		if !slices.ContainsFunc(m.change.Edits, func(e store.Edit) bool { return e.Set == store.Notes }) {
			head := binary.BigEndian.AppendUint64([]byte{noteLayout}, uint64(m.now.UnixNano()))
			m.change.Edits = append(m.change.Edits, store.Edit{Set: store.Notes, Name: store.Name{Key: NoteUnsent}, Do: store.Mark, Head: head})
		}
	}
	edit, err := o.write(store.Aside, string(id), 0)
	m.change.Edits = append(m.change.Edits, edit)
	return err
}

// keepDescription sets a version aside without its content. Its ETag is the identity of the version.
func (m *mutation) keepDescription(old *Object, unsent bool) error {
	kept, identity := old.description(), old.identity()
	kept.VersionID, kept.lineage, kept.Modified, kept.Lock, kept.ETag = old.VersionID, old.lineage, old.Modified, old.Lock, hex.EncodeToString(identity[:])
	return m.keep(kept, KeptDescription, unsent)
}

// KeepUnsentSettings sets the settings of a home aside that is about to be deposed.
func (l Link) KeepUnsentSettings(ctx context.Context, in *Bucket) error {
	return l.setSettingsAside(ctx, asLink{in.Site.Term}, in, true)
}

// setSettingsAside stores settings as the content of an object, so that all readers of rows know the row.
func (l Link) setSettingsAside(ctx context.Context, by writer, in *Bucket, unsent bool) error {
	value := in.Shared()
	_, err := l.b.mutate(ctx, by, l.bucket, func(m *mutation) error {
		chunks := []codec.Chunk{{Size: int64(len(value)), Data: string(value)}}
		return m.keep(&Object{Key: settingsKey, Modified: m.now, Size: int64(len(value)), content: content{chunks: chunks}}, KeptSettings, unsent)
	})
	return err
}

// Aside yields what is set aside under the keys with a prefix, from a name on: by key, and the oldest first. It ends with the first error.
func (l Link) Aside(ctx context.Context, prefix string, from store.Name) iter.Seq2[*Kept, error] {
	return l.asideIn(ctx, store.PageOptions{Prefix: prefix, From: from, Limit: scannedAtOnce})
}

func (l Link) asideIn(ctx context.Context, first store.PageOptions) iter.Seq2[*Kept, error] {
	return func(yield func(*Kept, error) bool) {
		opts := first
		opts.Bodies = true
		for more := true; more; {
			page, err := l.b.rows.Rows(ctx, l.bucket, store.Aside, opts)
			if err != nil {
				yield(nil, err)
				return
			}
			for i := range page.Rows {
				if kept, err := keptOf(&page.Rows[i]); !yield(kept, err) || err != nil {
					return
				}
			}
			opts.From, more = page.Next, page.More
		}
	}
}

// asideOf is Aside for one key.
func (l Link) asideOf(ctx context.Context, key string) iter.Seq2[*Kept, error] {
	return func(yield func(*Kept, error) bool) {
		for kept, err := range l.asideIn(ctx, store.PageOptions{Prefix: key, Limit: asideOfKeyAtOnce}) {
			if err == nil && kept.Key != key || !yield(kept, err) {
				return
			}
		}
	}
}

func keptOf(row *store.Row) (*Kept, error) {
	o, err := objectOf(row)
	if err != nil || len(row.ID) != asideIDBytes {
		return nil, cmp.Or(err, errValue)
	}
	return &Kept{Object: *o, ID: row.ID, At: time.Unix(0, int64(binary.BigEndian.Uint64([]byte(row.ID)))),
		Kind: KeptKind(row.ID[8] &^ keptUnsent), Unsent: row.ID[8]&keptUnsent != 0}, nil
}

// Discard deletes what Aside has yielded, with its contents. It skips versions that are retained in compliance mode, and returns how many
// it has deleted. Errors: store.ErrConflict if somebody else was faster.
func (l Link) Discard(ctx context.Context, list []*Kept) (int, error) {
	c := store.Change{Frees: true}
	for _, k := range list {
		if !k.isRetained(l.b.cutoff()) {
			c.Edits = append(c.Edits, store.Edit{Set: store.Aside, Name: store.Name{Key: k.Key, ID: k.ID}, Was: k.version, Do: store.Remove})
			k.letGo(&c)
		}
	}
	if len(c.Edits) == 0 {
		return 0, nil
	}
	if _, err := l.b.rows.Change(ctx, l.bucket, c); err != nil {
		return 0, err
	}
	l.b.blobs.Collect(len(c.Detach) > 0)
	return len(c.Edits), nil
}

// ReviewUnsent removes NoteUnsent if nothing is set aside as unsent any more.
func (l Link) ReviewUnsent(ctx context.Context) error {
	notes, err := l.Notes(ctx)
	note, found := notes[NoteUnsent]
	if !found {
		return err
	}
	for kept, err := range l.Aside(ctx, "", store.Name{}) {
		if err != nil || kept.Unsent {
			return err
		}
	}
	return l.Acknowledge(ctx, note)
}

// Acknowledge removes NoteUnsent as it was read, and nothing else. Whatever is set aside as unsent later brings the note back.
func (l Link) Acknowledge(ctx context.Context, note Note) error {
	edit := store.Edit{Set: store.Notes, Name: store.Name{Key: NoteUnsent}, Was: note.Version, Do: store.Remove}
	_, err := l.b.rows.Change(ctx, l.bucket, store.Change{Edits: []store.Edit{edit}, Frees: true})
	return err
}

var errDescribed = errors.New("the version that these tags and headers belong to is no longer in the bucket")

// Restore writes what Aside has yielded into a bucket, as a client would. The original stays, and what the write replaces is set aside.
// Errors: ErrReadOnly, and those of Buckets.Put.
func (l Link) Restore(ctx context.Context, k *Kept, to *Bucket) error {
	if k.Kind == KeptSettings {
		return l.restoreSettings(ctx, k, to.Name)
	}
	if k.Kind != KeptDescription {
		return l.copyInto(ctx, to, &k.Object, &k.Object, nil)
	}
	v := l.b.Versions()
	from, err := v.at(ctx, l.bucket, k.Key, k.lineage.generation)
	if from == nil || !k.isAbout(from.identity()) {
		return cmp.Or(err, errDescribed)
	}
	if to.Name != l.bucket {
		return l.copyInto(ctx, to, &k.Object, from, nil)
	}
	_, err = v.Change(ctx, l.bucket, k.Key, k.Version(), ChangeOptions{setsAside: true}, func(o *Object) error {
		o.Headers, o.Metadata, o.Tags, o.ACL = k.Headers, k.Metadata, k.Tags, k.ACL
		return nil
	})
	return err
}

// restoreSettings leaves versioning and object lock as they are, because they can't be taken back.
func (l Link) restoreSettings(ctx context.Context, k *Kept, bucket string) error {
	saved, err := decodeShared(bucket, []byte(k.content.bytes()))
	if err != nil {
		return fmt.Errorf("the saved settings: %w", err)
	}
	target := LinkOf(l.b, bucket)
	if err := target.allowAside(ctx); err != nil {
		return err
	}
	_, err = l.b.ChangeBucket(ctx, bucket, func(in *Bucket) error {
		if err := target.setSettingsAside(ctx, asClient{}, in, false); err != nil {
			return err
		}
		in.Settings, in.Lifecycle, in.Ownership, in.Encryption, in.Quota = saved.Settings, saved.Lifecycle, saved.Ownership, saved.Encryption, saved.Quota
		return nil
	})
	return err
}
