package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"weed/filer/store"
	"weed/internal/bucket/sse"
)

// Feed writes one message of a home into a mirror. Each of its changes is conditional on the term, and on the note that has admitted the
// message. So a message that another message has overtaken changes nothing more. Errors of all methods: ErrStale.
type Feed struct {
	// Accepted, unless zero, is when the administrator has agreed to follow the home. The lock of an older version refuses nothing.
	Accepted time.Time
	Room     Room // nil for no limit

	link Link
	by   asMirror
}

// Room bounds what a mirror sets aside.
type Room interface {
	// Check returns an error while no further content may arrive. Removals, descriptions and settings need no space, and always pass.
	Check() error
	// Take counts bytes that are set aside.
	Take(bytes int64)
}

func (f *Feed) take(bytes int64) {
	if f.Room != nil {
		f.Room.Take(bytes)
	}
}

// Feed returns the feed of a message.
func (l Link) Feed(term string, admitted Note) *Feed {
	return &Feed{link: l, by: asMirror{term, admitted}}
}

// The home may lift a legal hold, and bypass a retention in governance mode.
var homeMay = Overrides{Governance: true, Hold: true}

// Configure gives the mirror the settings of its home, and sets the old settings aside. Errors: ErrPermanent.
func (f *Feed) Configure(ctx context.Context, shared []byte) error {
	b := f.link.b
	want, err := decodeShared(f.link.bucket, shared)
	if err != nil {
		return err
	}
	_, err = b.catalog.change(ctx, f.by, f.link.bucket, func(in *Bucket) error {
		if err := cmp.Or(f.by.mayWrite(in), want.mayFollow(in)); err != nil || in.SharedSum() == want.SharedSum() {
			return err
		}
		if err := b.Keys().createFor(ctx, want); err != nil {
			return err
		}
		if err := f.link.setSettingsAside(ctx, f.by, in, in.Site.Unsure); err != nil { // which is fenced
			return err
		}
		created, from := in.Created, in.ImportedFrom
		*in = *want
		in.Created, in.ImportedFrom = created, from
		return nil
	})
	return err
}

// createFor creates the named key that is the default of a bucket.
func (k Keys) createFor(ctx context.Context, in *Bucket) error {
	return k.create(ctx, in.Encryption.Apply(sse.Choice{}))
}

// Apply carries out the plan for a key. content returns the content of the next step that has Bytes. formerHome says that the bucket may
// have marks. A failed step stops only the removals. Errors: ErrLocked for a retention in compliance mode, and those of Buckets.Put.
func (f *Feed) Apply(ctx context.Context, p *Plan, formerHome bool, content func() io.Reader) (failure error) {
	k := &fedKey{Link: f.link, feed: f, key: p.Key}
	refused := checkKey(p.Key)
	if formerHome && refused == nil {
		k.mark, refused = f.link.MarkOf(ctx, p.Key)
	}
	putFailed := false
	for i := range p.Steps {
		s, body, err := &p.Steps[i], io.Reader(strings.NewReader("")), refused
		if s.Bytes > 0 {
			body = content() // also after a failure, because the contents of other keys follow
		}
		switch {
		case err != nil:
		case s.Kind == StepPut:
			err = k.put(ctx, s, body)
			putFailed = putFailed || err != nil
		case s.Kind == StepDescribe:
			err = k.describe(ctx, s)
			putFailed = putFailed || errors.Is(err, errSendAgain)
		case s.Kind != StepRemove:
			err = errLaterRelease
		case !putFailed:
			err = k.remove(ctx, s.Generation)
		}
		failure = cmp.Or(failure, err)
	}
	if failure != nil || k.mark == nil || !p.Whole {
		return failure
	}
	reported, err := k.keptUnsent(ctx)
	if err != nil {
		return err
	}
	return k.mutate(ctx, func(m *mutation) error {
		if !reported { // the change that was never sent may be a deletion, and the key is back now
			if err := m.keep(&Object{Key: p.Key, Modified: k.mark.Since, DeleteMarker: true}, KeptNote, true); err != nil {
				return err
			}
		}
		m.change.Edits = append(m.change.Edits, k.mark.edit(store.Unmark))
		return nil
	})
}

// fedKey is a key that a Feed changes.
type fedKey struct {
	Link
	feed *Feed
	key  string
	mark *Mark // from the time when this bucket was the home
}

// keptUnsent reports whether something of the key was set aside as unsent since its mark. A key may need several messages.
func (k *fedKey) keptUnsent(ctx context.Context) (bool, error) {
	for kept, err := range k.asideOf(ctx, k.key) {
		if err != nil || kept.Unsent && !kept.At.Before(k.mark.Since) {
			return err == nil, err
		}
	}
	return false, nil
}

// isUnsent reports whether the other site may never have seen the state of the key.
func (k *fedKey) isUnsent(m *mutation) bool { return k.mark != nil || m.in.Site.Unsure }

// yields reports whether a version is set aside in spite of its lock. That takes a promotion or the administrator, and not only the home's word.
func (k *fedKey) yields(m *mutation, old *Object) bool {
	return k.isUnsent(m) || !k.feed.Accepted.IsZero() && !old.Modified.After(k.feed.Accepted)
}

func (k *fedKey) mutate(ctx context.Context, plan func(*mutation) error) error {
	_, err := k.b.mutate(ctx, k.feed.by, k.bucket, plan)
	return err
}

// spare sets a version aside, and returns it in a form that the mutation can remove. A lock that yields keeps the version among those
// that are set aside. The home does not know that lock, so the version counts as unsent.
func (k *fedKey) spare(m *mutation, old *Object, repairs bool) (*Object, error) {
	unsent := k.isUnsent(m)
	if err := old.Lock.permits(Lock{}, m.cutoff, homeMay); err != nil && !repairs {
		if unsent = k.yields(m, old); !unsent {
			return nil, err
		}
	}
	free := *old
	free.Lock, m.spares = Lock{}, true
	return &free, m.keep(old, KeptVersion, unsent)
}

func (k *fedKey) remove(ctx context.Context, generation uint64) error {
	return k.mutate(ctx, func(m *mutation) error {
		old, err := k.b.Versions().at(ctx, k.bucket, k.key, generation)
		if old != nil {
			old, err = k.spare(m, old, false)
		}
		if old == nil || err != nil {
			return err
		}
		k.feed.take(old.Size)
		return m.remove(old)
	})
}

func (k *fedKey) decode(s *Step) (*Object, error) {
	o, err := objectOf(&store.Row{Name: store.Name{Key: k.key}, Head: s.Head, Body: s.Body})
	if err != nil {
		return nil, err
	}
	if o.lineage.generation == 0 && !o.isNull() {
		return nil, ErrVersionID
	}
	return o, checkForeignID(o.Version())
}

// fitsMirror refuses a version that has overtaken the settings which it needs. The home sends it again.
func (m *mutation) fitsMirror(o *Object) error {
	switch {
	case m.in.Versioning == Unversioned && (o.lineage.generation > 0 || o.DeleteMarker):
		return ErrNotVersioned
	case o.Lock != Lock{} && !m.in.Locking.Enabled:
		return ErrNoLocking
	}
	return nil
}

// errSendAgain fails a key, so that the home plans it again.
var errSendAgain = errors.New("the version had a longer retention here, and was set aside. It has to be sent again")

func (k *fedKey) describe(ctx context.Context, s *Step) error {
	from, err := k.decode(s)
	if err != nil {
		return err
	}
	err = k.mutate(ctx, func(m *mutation) error {
		old, err := k.b.Versions().at(ctx, k.bucket, k.key, from.lineage.generation)
		if err == nil && (old == nil || old.identity() != from.identity()) {
			err = ErrNoVersion
		}
		if err = cmp.Or(err, m.fitsMirror(from)); err != nil {
			return err
		}
		if old.Lock.permits(from.Lock, m.cutoff, homeMay) != nil && k.yields(m, old) {
			return errSendAgain
		}
		next := *from
		next.content, next.veil, next.rowID, m.may = old.content, old.veil, old.rowID, homeMay
		if err := m.rewrite(old, &next, old.IsCurrent()); err != nil {
			return err
		}
		return m.keepDescription(old, k.isUnsent(m))
	})
	if errors.Is(err, errSendAgain) { // the longer lock has to keep a content, and a content has one owner
		return cmp.Or(k.remove(ctx, from.lineage.generation), err)
	}
	return err
}

func (k *fedKey) put(ctx context.Context, s *Step, content io.Reader) error {
	from, err := k.decode(s)
	if err == nil && from.Size > 0 && k.feed.Room != nil {
		err = k.feed.Room.Check()
	}
	if err != nil {
		return err
	}
	a, err := k.prepare(ctx, s, from)
	if err != nil {
		return err
	}
	if a.content = content; from.content.bytes() != "" {
		a.content = strings.NewReader(from.content.bytes())
	}
	return a.run(ctx, func(m *mutation, next Object) error {
		next.VersionID, next.lineage, next.Modified, next.WriteID, next.Lock = from.VersionID, from.lineage, from.Modified, from.WriteID, from.Lock
		if err := cmp.Or(m.fitsMirror(&next), m.b.Keys().keeps(ctx, m.in, &next)); err != nil {
			return err
		}
		old, err := k.makeWay(m, &next)
		if old != nil && err == nil {
			old, err = k.spare(m, old, k.repairs(m, old, &next))
		}
		if err != nil {
			return err
		}
		if old != nil && old.identity() != next.identity() { // otherwise it is a repair, and the old content is probably gone
			k.feed.take(old.Size)
		}
		return m.settle(old, &next)
	})
}

// prepare wraps the key of a version with a key of this site, and returns the version's arrival.
func (k *fedKey) prepare(ctx context.Context, s *Step, from *Object) (*arrival, error) {
	if from.lacksContent() {
		return nil, errPartial
	}
	if ring := k.b.crypter.ring; from.veil != nil {
		if ring == nil {
			return nil, sse.ErrNoSecret
		}
		err := k.b.Keys().create(ctx, from.Encryption)
		if err == nil {
			from.veil.envelope, err = ring.Wrap(ctx, from.Encryption, s.OwnKey)
		}
		if err != nil {
			return nil, err
		}
	}
	a := &arrival{b: k.b, by: k.feed.by, bucket: k.bucket, version: from}
	for _, p := range s.Parts {
		part, err := decodeObject(p.Head, nil)
		if err != nil {
			return nil, err
		}
		a.parts = append(a.parts, Part{Number: p.Number, Object: *part})
	}
	return a, k.b.Versions().allowAlias(ctx, a.by, k.bucket, from)
}

// makeWay returns the version that next replaces, or nil. That is the version at its place, or else the version with its id.
func (k *fedKey) makeWay(m *mutation, next *Object) (*Object, error) {
	old, err := m.namesake(next)
	if !errors.Is(err, errTaken) {
		return old, err
	}
	v := m.b.Versions()
	if twin, err := v.find(m.ctx, k.bucket, k.key, next.Version()); err != nil {
		return nil, err
	} else if twin != nil { // one change replaces only one version
		if err := k.remove(m.ctx, twin.lineage.generation); err != nil {
			return nil, err
		}
	}
	if old, err = v.at(m.ctx, k.bucket, k.key, next.lineage.generation); err == nil && old.needsAlias() {
		err = m.setAlias(old, false)
	}
	return old, err
}

// repairs reports whether next is a locked version again, in place of a content that is lost here. A readable content stays, whatever the home says.
func (k *fedKey) repairs(m *mutation, old, next *Object) bool {
	if !old.Lock.Active(m.cutoff) || old.identity() != next.identity() || old.Lock.permits(next.Lock, m.cutoff, homeMay) != nil {
		return false
	}
	_, err := k.withContent(m.ctx, Sum{}, old)
	return err != nil
}

// keepsNothing refuses the removal of a bucket while it has something set aside.
func (l Link) keepsNothing(ctx context.Context, in *Bucket) error {
	if in.Site.Role == "" {
		return nil
	}
	for _, err := range l.Aside(ctx, "", store.Name{}) {
		return cmp.Or(err, fmt.Errorf("%w: %s has versions that were set aside. site.aside lists and deletes them", ErrBucketNotEmpty, l.bucket))
	}
	return nil
}
