package sites

import (
	"bytes"
	"encoding/gob"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/bucket/events"
	"weed/internal/bucket/sse"
	"weed/internal/wire"
)

func mirrored(t *testing.T, settings objects.Bucket) (a, b *node) {
	a, b = newPair(t, settings)
	must(a.put("old", "from before the link", objects.Object{}))
	a.order(wire.SiteOrder{Do: wire.SiteMirror, Site: "b", Bucket: photos})
	a.work()
	wantEqual(t, a, b)
	return a, b
}

func wantEqual(t *testing.T, a, b *node) {
	t.Helper()
	if ours, theirs := a.shown(), b.shown(); ours != theirs || strings.Contains(ours, "error") {
		t.Fatalf("%s has\n%s%s has\n%s", a.name, ours, b.name, theirs)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

func TestKeysOfEncryptedObjectsAreWrappedAgain(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{})
	must(0, sse.NewRing(a.Store, a.Secret).Create(ctx, "payroll"))
	customer := &sse.CustomerKey{1}
	must(a.put("named", "salaries", objects.Object{Encryption: sse.NamedKey("payroll", false)}))
	must(a.put("own", "diary", objects.Object{Encryption: sse.Choice{Mode: sse.Customer, Customer: customer}}))
	a.work()
	if _, content := b.content(photos, "named", ""); content != "salaries" {
		t.Errorf("the mirror has %q", content)
	}
	if _, content := b.content(photos, "own", ""); !strings.HasPrefix(content, "error") {
		t.Errorf("without the client's key the mirror shows %q", content)
	}
	_, body, err := b.all.Get(ctx, photos, "own", func(o *objects.Object) (int64, int64, error) { return 0, o.Size, o.Unlock(customer) })
	if err != nil || string(must(io.ReadAll(body))) != "diary" {
		t.Errorf("with the client's key: %v", err)
	}
	must(a.all.Delete(ctx, photos, "named", nil))
	a.work()
	if _, err := b.all.Keys().Delete(ctx, "payroll", false); !errors.Is(err, objects.ErrKeyInUse) {
		t.Errorf("the key of a version that is set aside: %v", err)
	}
}

func TestWeakenedComplianceLockIsRefusedAndReported(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{Versioning: objects.Enabled, Locking: objects.Locking{Enabled: true}})
	locked := must(a.put("ledger", "figures", retained(tenYears)))
	a.restore(copyOf(a.Store), false) // an acceptance ends when the sites are equal
	a.work()
	b.accept()
	a.work()
	_, err := b.Do(ctx, &wire.SiteOrder{Do: wire.SiteAccept, Bucket: photos})
	wantError(t, err, "nothing to accept")
	remove := store.Edit{Set: store.Objects, Name: store.Name{Key: "ledger"}, Was: store.Any, Do: store.Remove} // a way around the lock at the home
	must(must(a.Store.Buckets()).Change(ctx, photos, store.Change{Edits: []store.Edit{remove}}))
	a.photos().verify(ctx, a, false, true)
	must(a.put("other", "is not blocked", objects.Object{}))
	a.work()
	if _, content := b.content(photos, "ledger", locked.VersionID); content != "figures" {
		t.Errorf("the locked version: %s", content)
	}
	if _, content := b.content(photos, "other", ""); content != "is not blocked" {
		t.Errorf("the other key: %s", content)
	}
	for _, failing := range [][]wire.FailingKey{b.link().Failing, a.senders[len(a.senders)-1].failingKeys()} {
		if len(failing) != 1 || failing[0].Key != "ledger" || !strings.Contains(failing[0].Error, "COMPLIANCE") {
			t.Errorf("reported: %v", failing)
		}
	}
	if proof := a.photos().verify(ctx, a, false, false); proof.Differing != 1 || proof.Named[0] != "ledger" {
		t.Errorf("%+v", proof)
	}
	b.order(wire.SiteOrder{Do: wire.SiteAccept, Bucket: photos})
	a.work()
	wantLockSetAside(t, b)
}

func TestRestoredSitesRestUntilTheOfferIsAccepted(t *testing.T) {
	for _, silent := range []bool{false, true} {
		for i := range 2 {
			a, b := mirrored(t, objects.Bucket{})
			restored := []*node{a, b}[i]
			snapshot := copyOf(restored.Store)
			must(a.put("later", "after the snapshot", objects.Object{}))
			a.work()
			restored.restore(snapshot, silent)
			must(a.put("new", "after the restore", objects.Object{}))
			before := b.shown()
			a.work()
			o := b.link().Offer
			if b.shown() != before || o == nil || o.Added != int64(1+i) || o.Removed != int64(1-i) {
				t.Fatalf("%s was restored (silent: %v), and the offer is %+v. The mirror has\n%s", restored.name, silent, o, b.shown())
			}
			b.accept()
			a.work()
			wantEqual(t, a, b)
		}
	}
}

func TestWhatIsSetAsideCanBeRestoredAndExpires(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{})
	must(0, a.putParts("film", "in two parts", objects.Object{}))
	a.work()
	for _, ransom := range []string{"pay", "pay now"} {
		must(a.put("old", ransom, objects.Object{}))
		a.work()
	}
	must(a.all.Delete(ctx, photos, "film", nil))
	a.work()
	if held := must(b.all.Quotas().Held(ctx, photos)); held != (store.Usage{Objects: 1, Bytes: 7}) {
		t.Errorf("the mirror counts %+v", held)
	}
	_, err := b.Do(ctx, &wire.SiteOrder{Do: wire.SiteRestore, Bucket: photos})
	wantError(t, err, "-to")
	must(b.all.Create(ctx, "saved", objects.Bucket{}))
	b.order(wire.SiteOrder{Do: wire.SiteRestore, Bucket: photos, To: "saved"})
	for key, want := range map[string]string{"old": "from before the link", "film": "in two parts"} {
		if _, got := b.content("saved", key, ""); got != want {
			t.Errorf("%s is restored as %q", key, got)
		}
	}
	b.order(wire.SiteOrder{Do: wire.SiteUnlink, Bucket: photos})
	must(b.all.Delete(ctx, photos, "old", nil))
	wantError(t, b.all.RemoveBucket(ctx, photos), "site.aside")
	for _, want := range []struct{ days, kept int }{{29, 3}, {31, 0}} {
		b.Now = func() time.Time { return time.Now().AddDate(0, 0, want.days) }
		if must(0, b.sweep(ctx)); len(b.aside()) != want.kept {
			t.Errorf("after %d days, %d are set aside", want.days, len(b.aside()))
		}
	}
	must(0, b.all.RemoveBucket(ctx, photos))
}

func TestVerifyFindsAndFixesDamage(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{})
	must(a.put("row", "is lost", objects.Object{}))
	a.work()
	rows := must(b.Store.Buckets())
	must(rows.Change(ctx, photos, store.Change{Edits: []store.Edit{{Set: store.Objects, Name: store.Name{Key: "row"}, Was: store.Any, Do: store.Remove}}}))
	old := must(rows.Row(ctx, photos, store.Objects, store.Name{Key: "old"}))
	must(0, b.Store.AddDrops(ctx, must(objects.FIDs(old.Body))))
	settle(t, b)
	must(a.put("waiting", "is on its way", objects.Object{}))
	for _, want := range []struct {
		deep  bool
		named string
	}{{false, "row"}, {true, "old row"}} {
		if proof := a.photos().verify(ctx, a, want.deep, want.deep); strings.Join(proof.Named, " ") != want.named || proof.Waiting != 1 {
			t.Errorf("deep %v: %+v", want.deep, proof)
		}
	}
	a.work()
	wantEqual(t, a, b)
}

func TestSitesAreComparedDaily(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{})
	now, s := time.Now(), a.senders[0]
	a.Now = func() time.Time { return now }
	b.Now = a.Now
	r := &runner{home: s.home, daily: new(sync.Mutex)}
	after := func(d time.Duration, compares bool, named string) {
		t.Helper()
		now = now.Add(d)
		r.verifyIfDue(ctx, s.session)
		link := a.link()
		if compared := link.Proof != nil && link.Proof.At.Equal(now); compared != compares {
			t.Fatalf("after %v more: compared is %v in %+v", d, compared, link)
		}
		if compares && (strings.Join(link.Proof.Named, " ") != named || link.LagKeys != 0) { // it fixes nothing
			t.Fatalf("after %v more: %+v with %+v", d, link, link.Proof)
		}
	}
	after(23*time.Hour, false, "")
	after(2*time.Hour, true, "")
	lose := store.Edit{Set: store.Objects, Name: store.Name{Key: "old"}, Was: store.Any, Do: store.Remove}
	must(must(b.Store.Buckets()).Change(ctx, photos, store.Change{Edits: []store.Edit{lose}}))
	after(23*time.Hour, false, "")
	after(2*time.Hour, true, "old")
	after(30*time.Minute, false, "")
	after(time.Hour, true, "old") // a difference is looked at hourly

	calls := 0
	a.network = func(*call, func(func()) *answer) (*answer, error) { calls++; return nil, errors.New("cut off") }
	for range 90 {
		after(time.Minute, false, "")
	}
	if calls != 1 {
		t.Errorf("a comparison that fails was tried and logged %d times, not hourly", calls)
	}
}

func TestVerifyFindsAnObjectThatTheMirrorCannotDecrypt(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{})
	must(0, sse.NewRing(a.Store, a.Secret).Create(ctx, "payroll"))
	must(a.put("named", "salaries", objects.Object{Encryption: sse.NamedKey("payroll", false)}))
	a.work()
	must(b.all.Keys().Delete(ctx, "payroll", true))
	for _, deep := range []bool{false, true} {
		if proof := a.photos().verify(ctx, a, deep, deep); strings.Join(proof.Named, " ") != "named" {
			t.Errorf("deep %v: %+v", deep, proof)
		}
	}
	a.work()
	wantEqual(t, a, b)
}

func TestKeyOfALinkIsLimited(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{})
	ask := func(from *node, c call) error {
		_, err := from.ask(ctx, from, &c, nil)
		return err
	}
	must(a.all.Create(ctx, "other", objects.Bucket{}))
	_, err := a.Do(ctx, &wire.SiteOrder{Do: wire.SiteMirror, Site: "b", Bucket: "other"})
	wantError(t, err, "not for the bucket other")
	_, err = a.Do(ctx, &wire.SiteOrder{Do: wire.SiteMirror, Site: "b", All: true})
	wantError(t, err, "only for named buckets")
	b.order(wire.SiteOrder{Do: wire.SiteSet, Site: "a", Accepts: []string{everything}})
	must(b.all.Create(ctx, "other", objects.Bucket{}))
	for _, op := range []op{opLook, opCreate, opSums, opFence, opApply} {
		wantError(t, ask(a, call{Op: op, Bucket: "other", Site: a.site()}), "no mirror of this site")
	}
	home := a.site()
	for _, op := range []op{opCreate, opSums, opOffer, opFence, opHave, opApply, opTake, opEnd} {
		if err := ask(b, call{Op: op, Bucket: photos, Site: home}); !errors.Is(err, objects.ErrStale) || a.site() != home {
			t.Errorf("%s at the home: %v", op, err)
		}
	}
	in := must(a.photos().read(ctx))
	if err := ask(a, call{Op: opTake, Bucket: photos, Site: home, Sum: in.SharedSum(), Lanes: must(a.photos().notes(ctx, home.Term)).lanes()}); err == nil {
		t.Error("the home has promoted the mirror")
	}
	_, err = b.put("k", "x", objects.Object{})
	wantError(t, err, "the site a")
}

func TestNothingArrivesAfterUnlinking(t *testing.T) {
	for i := range 2 {
		a, b := mirrored(t, objects.Bucket{})
		before, direct := b.shown(), a.network
		var late []func(func()) *answer
		a.network = func(c *call, deliver func(func()) *answer) (*answer, error) {
			if c.Op != opApply {
				return direct(c, deliver)
			}
			late = append(late, deliver)
			return nil, errLost
		}
		must(a.all.Delete(ctx, photos, "old", nil))
		a.work()
		[]*node{a, b}[i].order(wire.SiteOrder{Do: wire.SiteUnlink, Bucket: photos})
		if a := late[0](func() {}); !a.Stale && a.Failure == "" || b.shown() != before {
			t.Errorf("the late message got %+v, and the mirror has\n%s", a, b.shown())
		}
	}
}

func TestCallsNeedTheKeyOfTheirDirection(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{})
	r, _, _ := a.registry(ctx)
	key := must(r.Sites[0].key(a.secret))
	var body bytes.Buffer
	salt := newSalt()
	w := sealer(&body, salt, channel{key, false}.aead(salt, nil))
	must(0, errors.Join(gob.NewEncoder(w).Encode(&call{Op: opLook, Bucket: photos, At: time.Now()}), w.Flush()))
	if _, name, err := b.Answer(ctx, key.ID(), bytes.NewReader(body.Bytes())); err != nil || name != "a" || bytes.Contains(body.Bytes(), []byte(photos)) {
		t.Fatal(name, err)
	}
	if _, _, err := a.Answer(ctx, key.ID(), bytes.NewReader(body.Bytes())); !errors.Is(err, ErrUnknown) {
		t.Errorf("a call that came back to its sender: %v", err)
	}
	for i := 0; i < body.Len(); i += 7 {
		changed := bytes.Clone(body.Bytes())
		changed[i] ^= 1
		if _, _, err := b.Answer(ctx, key.ID(), bytes.NewReader(changed)); !errors.Is(err, ErrUnknown) {
			t.Fatalf("byte %d is changed: %v", i, err)
		}
	}
	b.order(wire.SiteOrder{Do: wire.SiteKey, Site: "a"})
	if _, _, err := b.Answer(ctx, key.ID(), bytes.NewReader(body.Bytes())); !errors.Is(err, ErrUnknown) {
		t.Errorf("a replaced key: %v", err)
	}
}

// An empty record has one byte on the way, and more than a hundred in memory.
func TestCallWithMillionsOfEmptyRecordsIsRefusedBeforeItIsUnpacked(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{})
	r, _, _ := a.registry(ctx)
	key := must(r.Sites[0].key(a.secret))
	for _, c := range []struct {
		records int
		want    string
	}{{10, "only for named buckets"}, {1 << 20, "too many elements"}} {
		var body bytes.Buffer
		salt, link := newSalt(), channel{key, false}
		w := sealer(&body, salt, link.aead(salt, nil))
		must(0, errors.Join(gob.NewEncoder(w).Encode(struct {
			Op    op
			At    time.Time
			Users []struct{ Disabled bool }
		}{opUsers, time.Now(), make([]struct{ Disabled bool }, c.records)}), w.Flush()))
		response, _, err := b.Answer(ctx, key.ID(), &body)
		must(0, err)
		var got answer
		must(0, gob.NewDecoder(&frameReader{frames: frames{aead: link.aead(salt, response[:saltBytes])}, r: bytes.NewReader(response[saltBytes:])}).Decode(&got))
		if !strings.Contains(got.Failure, c.want) {
			t.Errorf("%d records: %+v, want %q", c.records, got, c.want)
		}
	}
}

func TestLoadedMirrorHasWhatWasSetAsideAndRests(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{})
	must(a.put("old", "replaced", objects.Object{}))
	a.work()
	saved, shown := must(b.Store.Buckets()), b.shown()
	empty := copyOf(b.Store)
	rows := must(empty.Buckets())
	row := must(rows.Row(ctx, photos, store.Objects, store.Name{Key: "old"}))
	must(rows.Change(ctx, photos, store.Change{Edits: []store.Edit{{Set: store.Objects, Name: row.Name, Was: row.Version, Do: store.Remove}}}))
	must(0, rows.RemoveBucket(ctx, photos, must(rows.Bucket(ctx, photos)).Version))
	b.start(empty)
	must(0, b.all.LoadBucket(ctx, photos, must(saved.Bucket(ctx, photos)).Value))
	for _, set := range []store.Set{store.Objects, store.Aside} {
		for _, row := range must(saved.Rows(ctx, photos, set, store.PageOptions{Limit: 10, Bodies: true})).Rows {
			must(0, b.all.LoadRow(ctx, photos, set, &row))
		}
	}
	must(a.put("new", "waits", objects.Object{}))
	if a.work(); b.shown() != shown || len(b.aside()) != 1 || !b.accept() {
		t.Fatalf("%d are set aside, the link is %+v, and the mirror has\n%s", len(b.aside()), b.link(), b.shown())
	}
	a.work()
	wantEqual(t, a, b)
	if err := b.all.LoadRow(ctx, photos, store.Objects, &row); !errors.Is(err, objects.ErrReadOnly) {
		t.Errorf("a row for a mirror that follows: %v", err)
	}
}

func TestPromotionKeepsEventsFromTargetsOfOtherBuckets(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{})
	var rules events.Rules
	for name, atB := range map[string][]string{"shared": nil, "private": {"local"}} {
		for n, target := range map[*node]events.Target{a: {}, b: {Buckets: atB}} {
			queues, _ := n.all.Events().Queues()
			must(0, queues.PutQueue(ctx, name, 0, store.QueueConfig{Limit: 10, Value: target.Encode()}))
		}
		rules = append(rules, events.Rule{ID: name, Form: events.Queue, ARN: events.ARN(name), Events: []string{"s3:ObjectCreated:*"}})
	}
	must(0, a.all.Events().SetRules(ctx, photos, rules))
	a.work()
	b.order(wire.SiteOrder{Do: wire.SitePromote, Bucket: photos, Force: true})
	if left := must(must(b.all.Bucket(ctx, photos)).EventRules()); len(left) != 1 || left[0].ID != "shared" {
		t.Errorf("the new home has the rules %+v", left)
	}
}
