package sites

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"weed/filer/objects"
	"weed/filer/objects/objectstest"
	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/internal/bucket/sse"
	"weed/internal/meta/format"
	"weed/internal/meta/kv/raw"
	"weed/internal/security/secret"
	"weed/internal/text/unpack"
	"weed/internal/wire"
)

const photos = "photos"

var ctx = context.Background()

// node is a site with the real code, on a store in memory.
type node struct {
	*Service
	t       testing.TB
	name    string
	other   *node
	secret  *secret.Secret
	disk    *objectstest.Disk
	cluster wire.Overview
	refusal error // of each change that brings a content
	all     *objects.Buckets
	senders []*sender // the last one is the current process. The others have lost the lease, and don't know it
	// bug changes what the store is asked to do. network carries a call, and calls deliver for that.
	bug     func(store.Buckets, *store.Change)
	network func(c *call, deliver func(during func()) *answer) (*answer, error)
}

type sender struct {
	*home
	reviewing bool
	sending   [laneCount]bool
	lost      [laneCount][]objects.Mark // keys of a message that may still arrive
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

var storeOptions = store.Options{FIDs: objects.FIDs, Size: objects.SizeOf, IsMarker: objects.IsMarker, IsExtended: objects.IsExtended}

func newStore() store.Store { return memory.New(storeOptions) }

// newPair returns two linked sites. a has the bucket, and has not mirrored it yet.
func newPair(t testing.TB, settings objects.Bucket) (a, b *node) {
	return newPairOn(t, settings, newStore)
}

func newPairOn(t testing.TB, settings objects.Bucket, newStore func() store.Store) (a, b *node) {
	a, b = &node{name: "a"}, &node{name: "b"}
	a.other, b.other = b, a
	for _, n := range []*node{a, b} {
		n.t, n.secret, n.disk = t, secret.New(), objectstest.NewDisk()
		n.network = func(_ *call, deliver func(func()) *answer) (*answer, error) { return deliver(func() {}), nil }
		s := newStore()
		must(s.SetSetting(ctx, format.Setting, 0, []byte("2")))
		n.start(s)
	}
	key := b.order(wire.SiteOrder{Do: wire.SiteKey, Site: "a", Accepts: []string{photos}}).Key
	a.order(wire.SiteOrder{Do: wire.SiteAdd, Site: "b", Key: key})
	must(a.all.Create(ctx, photos, settings))
	return a, b
}

type faultyStore struct {
	store.Store
	n *node
}

type faultyRows struct {
	rows
	store.Extended
	queues
	n *node
}

type (
	rows   = store.Buckets
	queues = store.Queues
)

func (s faultyStore) Buckets() (store.Buckets, error) {
	inner := must(s.Store.Buckets())
	return faultyRows{inner, inner.(store.Extended), inner.(store.Queues), s.n}, nil
}

func (r faultyRows) Change(ctx context.Context, bucket string, c store.Change) (store.Version, error) {
	if r.n.refusal != nil && len(c.Uses) > 0 {
		return 0, r.n.refusal
	}
	if r.n.bug != nil {
		c.Edits = append([]store.Edit{}, c.Edits...)
		r.n.bug(r.rows, &c)
	}
	return r.rows.Change(ctx, bucket, c)
}

func (n *node) start(s store.Store) {
	current := func() *secret.Secret { return n.secret }
	all := must(objectstest.Open(n.disk, faultyStore{s, n})).WithKeys(sse.NewRing(s, current))
	n.all, n.senders = all, nil
	n.Service = &Service{Store: s, Buckets: func() (*objects.Buckets, error) { return all, nil }, Secret: current, CheckName: func(string) error { return nil },
		Overview: func(context.Context) (wire.Overview, error) { return n.cluster, nil },
		Log:      slog.New(slog.DiscardHandler), Now: time.Now, dial: func(*site) (peer, error) { return n, nil }}
}

type hookedReader struct {
	io.Reader
	first func()
}

func (h *hookedReader) Read(p []byte) (int, error) {
	if first := h.first; first != nil {
		h.first = nil
		first()
	}
	return h.Reader.Read(p)
}

// call implements peer. The call is encoded now, so a late delivery has the old state.
func (n *node) call(_ context.Context, c *call, contents func(io.Writer) error) (*answer, error) {
	var body bytes.Buffer
	if err := gob.NewEncoder(&body).Encode(c); err != nil {
		return nil, err
	}
	if contents != nil {
		must(0, contents(&body))
	}
	return n.network(c, func(during func()) *answer {
		var got call
		rest := bytes.NewReader(body.Bytes())
		defer must(unpack.Gob(ctx, n.other.budgetOf(n.name), rest, unpack.MaxGobBytes, &got))()
		r, _, _ := n.other.registry(ctx)
		return n.other.serve(ctx, r, &r.Sites[0], &got, &hookedReader{rest, during})
	})
}

func (n *node) order(o wire.SiteOrder) wire.SiteResult {
	result, err := n.Do(ctx, &o)
	if err != nil {
		n.t.Fatalf("site.%s at %s: %v", o.Do, n.name, err)
	}
	return result
}

func (n *node) photos() *bucket { return must(n.bucket(photos)) }

func (n *node) site() objects.Site {
	in, err := n.photos().read(ctx)
	if err != nil {
		return objects.Site{}
	}
	return in.Site
}

func (n *node) link() wire.BucketLink {
	for _, l := range n.order(wire.SiteOrder{Do: wire.SiteStatus}).Buckets {
		return l
	}
	return wire.BucketLink{}
}

func (n *node) restart() *sender {
	n.senders = append(n.senders[max(len(n.senders)-2, 0):], &sender{home: newHome(n.photos(), n)})
	return n.senders[len(n.senders)-1]
}

// review and send do with a sender what runner does.
func (s *sender) review() (err error) {
	if s.reviewing {
		return nil
	}
	s.reviewing, s.nextLag, s.nextOffer = true, time.Time{}, time.Time{}
	if err = s.home.review(ctx); errors.Is(err, errAgain) || errors.Is(err, objects.ErrStale) || errors.Is(err, errOver) {
		s.session = nil
	}
	s.reviewing = false
	return err
}

func (s *sender) send(lane int) {
	session := s.session
	if session == nil || s.sending[lane] {
		return
	}
	s.sending[lane] = true
	defer func() { s.sending[lane] = false }()
	for _, f := range s.failing {
		f.next = time.Time{}
	}
	batch, err := s.lost[lane], error(nil)
	if batch != nil {
		if _, err = session.send(ctx, lane, &call{}, nil, nil); err != nil {
			err = errors.Join(errInFlight, err)
		}
	} else if batch = must(s.claim(ctx, &pass{})); batch != nil {
		err = session.deliver(ctx, lane, batch)
	}
	if s.lost[lane] = batch; !errors.Is(err, errInFlight) {
		s.lost[lane] = nil
		s.release(batch)
	}
	if errors.Is(err, objects.ErrStale) && s.session == session && !s.reviewing {
		s.session = nil
	}
}

// work lets a new process of a site do all that it can.
func (n *node) work() {
	s := n.restart()
	for range 8 {
		if errors.Is(s.review(), errOver) {
			return
		}
		if s.session != nil {
			_, _ = s.session.search(ctx)
		}
		s.send(1)
	}
}

func (n *node) put(key, content string, o objects.Object) (*objects.Object, error) {
	o.Key = key
	return n.all.Put(ctx, photos, &o, strings.NewReader(content), int64(len(content)), objects.PutOptions{})
}

func (n *node) putParts(key, content string, o objects.Object) error {
	o.Key = key
	upload, err := n.all.Begin(ctx, photos, &o)
	var refs []objects.PartRef
	for i, part := range []string{content[:2], content[2:]} {
		var p *objects.Part
		if err == nil {
			p, err = n.all.PutPart(ctx, photos, key, upload, 1+2*i, strings.NewReader(part), int64(len(part)), nil)
		}
		if err != nil {
			return err
		}
		refs = append(refs, objects.PartRef{Number: p.Number, ETag: p.ETag})
	}
	_, err = n.all.Complete(ctx, photos, key, upload, refs, objects.CompleteOptions{})
	return err
}

func (n *node) versions() []objects.Version {
	page, _ := n.all.Versions().List(ctx, photos, objects.VersionOptions{Limit: 1000}) // a missing bucket has none
	return page.Versions
}

func (n *node) content(bucket, key, version string) (*objects.Object, string) {
	o, body, err := n.all.Versions().Get(ctx, bucket, key, version, func(o *objects.Object) (int64, int64, error) { return 0, o.Size, nil })
	if err != nil {
		return &objects.Object{}, "error: " + err.Error()
	}
	defer body.Close()
	return o, string(must(io.ReadAll(body)))
}

// shown is what a client can read of the bucket. It does not use the digests.
func (n *node) shown() string {
	var text strings.Builder
	if in, err := n.photos().read(ctx); err == nil {
		fmt.Fprintln(&text, in.Versioning, in.Settings, in.Locking)
	}
	for _, v := range n.versions() {
		o, content := &objects.Object{}, "marker"
		if !v.DeleteMarker {
			o, content = n.content(photos, v.Key, v.Version())
		}
		fmt.Fprintln(&text, v.Key, v.Version(), v.Latest, v.Modified.UnixNano(), v.ETag, o.Parts, o.Tags, o.Lock, o.Encryption.Mode, content)
	}
	return text.String()
}

func (n *node) aside() (list []*objects.Kept) {
	for k, err := range n.photos().Aside(ctx, "", store.Name{}) {
		if err == nil {
			list = append(list, k)
		}
	}
	return list
}

// claimless hides the claims of a store, whose thousands of unused ids would take most of a schedule's time.
type claimless struct{ store.Store }

func (claimless) Claims(context.Context) ([]store.Claim, error) { return nil, nil }

// settle deletes the chunks that a site has let go of.
func settle(t *testing.T, n *node) { objectstest.Settle(t, n.disk, claimless{n.Store}) }

// copyOf returns a snapshot of a store.
func copyOf(from store.Store) store.Store {
	to := newStore()
	for _, name := range []string{format.Setting, settingSites, sse.Setting, raw.SettingLife} {
		if value, version, _ := from.Setting(ctx, name); version != 0 {
			must(to.SetSetting(ctx, name, 0, value))
		}
	}
	source, target := must(from.Buckets()), must(to.Buckets())
	if record, err := source.Bucket(ctx, photos); err == nil {
		must(target.PutBucket(ctx, photos, 0, record.Value))
		var c store.Change
		for set := store.Objects; set <= store.LastSet; set++ {
			for _, row := range must(source.Rows(ctx, photos, set, store.PageOptions{Limit: 1000, Bodies: true})).Rows {
				c.Edits = append(c.Edits, store.Edit{Set: set, Name: row.Name, Head: row.Head, Body: row.Body})
			}
		}
		must(target.Change(ctx, photos, c))
	}
	return to
}

// restore starts a site from a snapshot. A restore of files, or of a virtual machine, is silent: it gives the store no new life.
func (n *node) restore(snapshot store.Store, silent bool) {
	s := copyOf(snapshot)
	if _, version, _ := s.Setting(ctx, raw.SettingLife); !silent {
		must(s.SetSetting(ctx, raw.SettingLife, version, []byte(newID())))
	}
	n.start(s)
}

func (n *node) accept() bool {
	o := n.link().Offer
	if o != nil {
		_, _ = n.Do(ctx, &wire.SiteOrder{Do: wire.SiteAccept, Bucket: photos, Offer: o.ID}) // an old offer is refused
	}
	return o != nil
}
