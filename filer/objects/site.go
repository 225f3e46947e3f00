package objects

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"weed/filer/codec"
	"weed/filer/store"
	"weed/internal/task/retry"
)

// Role is the part that a bucket plays in a link with another site.
type Role string

// The roles.
const (
	Home     Role = "home"     // clients write it, and each change marks its key
	Leaving  Role = "leaving"  // a home that takes no more writes, because the mirror is being promoted
	Mirror   Role = "mirror"   // only the home writes it
	Unlinked Role = "unlinked" // an ordinary bucket again. It may still have versions that were set aside
)

// IsHome reports whether changes go from this bucket to the other site.
func (r Role) IsHome() bool { return r == Home || r == Leaving }

// Site is what a bucket's record says about its link. docs/design/sites.md explains the protocol.
type Site struct {
	Role  Role
	Peer  string // the name of the other site here
	Pair  string // is the same in a home and its mirror, also after promotions
	Epoch uint64 // each promotion raises it. Of two homes of a pair, the higher epoch wins
	Term  string // the mirror takes changes only from a home with the same term; "" takes none
	Life  string // the store's life when the link was agreed on. Another life means that the store was restored
	Token string // of a promotion in progress
	// Guest says that the other site has created the bucket.
	Guest bool
	// Unsure says that this former home can't tell by its marks which changes it has never sent.
	Unsure bool
}

// loadedLife is no life of a store.
const loadedLife = "loaded"

// loaded returns the link of a bucket that comes from a dump or a backup.
func (s Site) loaded() Site {
	if s.IsLinked() {
		s.Life = loadedLife
	}
	return s
}

// IsLinked reports whether the bucket is a home or a mirror.
func (s Site) IsLinked() bool { return s.Role.IsHome() || s.Role == Mirror }

// IsReadOnly reports whether the link keeps clients from writing.
func (s Site) IsReadOnly() bool { return s.Role == Mirror || s.Role == Leaving }

// Flags of a Site.
const (
	siteGuest = 1 << iota
	siteUnsure
)

func (s Site) encode() string {
	if s.Role == "" {
		return ""
	}
	b := binary.AppendUvarint([]byte{0}, s.Epoch)
	if s.Guest {
		b[0] |= siteGuest
	}
	if s.Unsure {
		b[0] |= siteUnsure
	}
	for _, text := range []string{string(s.Role), s.Peer, s.Pair, s.Term, s.Life, s.Token} {
		b = codec.AppendText(b, text)
	}
	return string(b)
}

// decodeSite leaves damage to fieldSet.decode, which encodes the result again.
func decodeSite(text string) Site {
	d := codec.NewDecoder([]byte(text))
	flags := d.Byte()
	s := Site{Epoch: d.Uvarint(), Role: Role(d.Text()), Peer: d.Text(), Pair: d.Text(), Term: d.Text(), Life: d.Text(), Token: d.Text(),
		Guest: flags&siteGuest != 0, Unsure: flags&siteUnsure != 0}
	if !s.IsLinked() && s.Role != Unlinked {
		return Site{}
	}
	return s
}

// ErrStale says that a step of a link relies on a term or a note that has changed. Nothing has changed.
var ErrStale = errors.New("the state of the link has changed")

// Link is what the protocol between two sites needs of one bucket. No request of an S3 client reaches it.
type Link struct {
	b      *Buckets
	bucket string
	probes bool // see Probing
}

// LinkOf returns the link of a bucket. It touches nothing.
func LinkOf(b *Buckets, bucket string) Link { return Link{b: b, bucket: bucket} }

// CanLink returns nil if the store can hold homes and mirrors. Errors: format.ErrOld, format.ErrFrozen.
func CanLink(ctx context.Context, b *Buckets) error { return b.catalog.gate.check(ctx) }

// SetSite replaces the Site of the bucket by what next returns. next is called again when somebody else was faster. Errors: ErrNoBucket.
func (l Link) SetSite(ctx context.Context, next func(in *Bucket) (Site, error)) error {
	return retry.While(isConflict, func() error {
		old, err := l.b.Bucket(ctx, l.bucket)
		if err != nil {
			return err
		}
		changed := *old
		if changed.Site, err = next(old); err != nil || changed.Site == old.Site {
			return err
		}
		if old.Site.Role == Mirror && !changed.Site.IsReadOnly() { // the rules were written at the other site, and take effect here now
			if err := l.b.Events().dropRefused(ctx, &changed); err != nil {
				return err
			}
		}
		return l.b.catalog.write(ctx, old, &changed)
	})
}

// Shared returns the settings of a bucket in the form in which they go to its mirror.
func (b *Bucket) Shared() []byte {
	shared := *b
	shared.Site, shared.ImportedFrom, shared.Importing, shared.ForeignIDs, shared.extended = Site{}, "", false, false, true
	return shared.encode()
}

// SharedSum is the digest of Shared. It leaves out the time of creation, which a mirror keeps when it gets a new home.
func (b *Bucket) SharedSum() Sum {
	timeless := *b
	timeless.Created = time.Unix(0, 0)
	return sumOf(timeless.Shared())
}

// Sum is a digest.
type Sum [16]byte

func sumOf(b []byte) Sum {
	sum := sha256.Sum256(b)
	return Sum(sum[:])
}

// decodeShared reads the result of Shared.
func decodeShared(name string, shared []byte) (*Bucket, error) {
	b, err := decodeBucket(name, shared)
	if err != nil {
		return nil, err
	}
	b.Site, b.ImportedFrom, b.Importing, b.ForeignIDs = Site{}, "", false, false
	maps.DeleteFunc(b.Settings, func(name, _ string) bool { return name == settingConverting })
	_, err = b.EventRules()
	return b, err
}

// CreateMirror creates the bucket with the settings of its home. Errors: ErrBucketExists, ErrInTree.
func (l Link) CreateMirror(ctx context.Context, shared []byte, site Site) error {
	next, err := decodeShared(l.bucket, shared)
	if err == nil {
		err = l.b.blobs.Show(ctx)
	}
	if err == nil {
		err = l.b.Keys().createFor(ctx, next)
	}
	if err != nil {
		return err
	}
	next.Site = site
	if err = l.b.catalog.write(ctx, &Bucket{}, next); isConflict(err) {
		return fmt.Errorf("%s: %w", l.bucket, ErrBucketExists)
	}
	return err
}

// Note is a row in which the protocol keeps its state. The zero version stands for a missing note.
type Note struct {
	Name    string
	Value   []byte
	Version store.Version
}

// Notes returns all notes of the bucket by their names. There are few.
func (l Link) Notes(ctx context.Context) (map[string]Note, error) {
	page, err := l.b.rows.Rows(ctx, l.bucket, store.Notes, store.PageOptions{Limit: scannedAtOnce})
	notes := make(map[string]Note, len(page.Rows))
	for i := range page.Rows {
		if row := &page.Rows[i]; len(row.Head) > 0 {
			notes[row.Key] = Note{row.Key, row.Head[1:], row.Version}
		}
	}
	return notes, err
}

// Record is one change of what a link remembers.
type Record struct {
	Term  string // that the bucket must have
	Notes []Note // each replaces the note of its version
	Found []Mark // keys to mark
	// Sent are marks as they were read before ReadAt. Each is removed, unless its key has changed again.
	Sent   []Mark
	ReadAt time.Time
}

// Commit carries a record out, and returns the version of its notes. Errors: ErrStale, ErrNoBucket.
func (l Link) Commit(ctx context.Context, r Record) (store.Version, error) {
	var edits []store.Edit
	for _, n := range r.Notes {
		edits = append(edits, store.Edit{Set: store.Notes, Name: store.Name{Key: n.Name}, Was: n.Version, Head: append([]byte{noteLayout}, n.Value...)})
	}
	for _, m := range r.Found {
		if checkKey(m.Key) == nil { // the other site may have named it
			m.Since = l.b.now()
			edits = append(edits, m.edit(store.Mark))
		}
	}
	for _, m := range r.Sent {
		m.Since = r.ReadAt
		edits = append(edits, m.edit(store.Unmark))
	}
	var tried *Bucket
	return l.b.mutate(ctx, asLink{r.Term}, l.bucket, func(m *mutation) error {
		if tried != nil && tried.version == m.in.version { // the conflict was about a note
			return ErrStale
		}
		tried, m.change.Edits, m.change.Frees = m.in, slices.Clone(edits), true
		return nil
	})
}

// Pending returns an error if a link can't begin before other work on the bucket has ended.
func (b *Bucket) Pending() error {
	if b.Importing || b.IsConverting() {
		return fmt.Errorf("%s is still being imported or converted", b.Name)
	}
	return nil
}
