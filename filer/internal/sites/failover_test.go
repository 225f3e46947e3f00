package sites

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// likeRelease040 removes from the calls of a site, and from their answers, what release 0.4.0 does not know.
func (n *node) likeRelease040() {
	n.network = func(_ *call, deliver func(func()) *answer) (*answer, error) {
		a := deliver(func() {})
		if a.Site.Role.IsHome() {
			return &answer{Site: a.Site}, nil
		}
		return &answer{Failure: a.Failure, Stale: a.Stale, Missing: a.Missing, Site: a.Site, Restored: a.Restored, Unsent: a.Unsent, Lanes: a.Lanes,
			Sum: a.Sum, Sums: a.Sums, Next: a.Next, Entries: a.Entries, Failures: a.Failures}, nil
	}
}

// reboot starts a new process of a site, which asks before its first write.
func (n *node) reboot() {
	n.start(n.Store)
	n.all.ConfirmHomes(n.ConfirmHome)
}

func (n *node) unsent() (keys []string) {
	for _, k := range n.aside() {
		if k.Unsent {
			keys = append(keys, k.Key)
		}
	}
	return keys
}

func TestOldHomeAsksBeforeItsFirstWrite(t *testing.T) {
	for name, write := range map[string]func(*node) error{
		"an object": func(n *node) error { _, err := n.put("k", "would vanish", objects.Object{}); return err },
		"a setting": func(n *node) error { return objects.SetVersioning(ctx, n.all, photos, objects.Enabled, false) },
	} {
		a, b := mirrored(t, objects.Bucket{})
		b.order(wire.SiteOrder{Do: wire.SitePromote, Bucket: photos, Force: true})
		a.reboot()
		if err := write(a); !errors.Is(err, objects.ErrReadOnly) || a.site().Role != objects.Mirror {
			t.Errorf("%s: got %v at a %s", name, err, a.site().Role)
		}
		b.work()
		wantEqual(t, a, b)
	}
}

// silentPeer never responds.
type silentPeer struct{ calls *int }

func (p silentPeer) call(ctx context.Context, _ *call, _ func(io.Writer) error) (*answer, error) {
	*p.calls++
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestSilentMirrorDelaysOnlyTheFirstWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := mirrored(t, objects.Bucket{})
		must(a.all.Create(ctx, "other", objects.Bucket{Site: a.site()}))
		a.reboot()
		calls, began := 0, time.Now()
		a.dial = func(*site) (peer, error) { return silentPeer{&calls}, nil }
		for _, bucket := range []string{photos, photos, "other"} {
			must(a.all.Put(ctx, bucket, &objects.Object{Key: "k"}, strings.NewReader("x"), 1, objects.PutOptions{}))
		}
		if calls != 1 || time.Since(began) != askTime {
			t.Errorf("%d calls in %v", calls, time.Since(began))
		}
	})
}

func TestOldHomeDoesNotClaimThatItIsPromoted(t *testing.T) {
	for _, o := range []wire.SiteOrder{{Bucket: photos}, {Bucket: photos, Force: true}, {Site: "b", All: true}} {
		a, b := mirrored(t, objects.Bucket{})
		o.Do = wire.SitePromote
		a.order(o) // the real home may repeat its promotion
		b.order(wire.SiteOrder{Do: wire.SitePromote, Bucket: photos, Force: true})
		if done, err := a.Do(ctx, &o); err == nil || !strings.Contains(err.Error(), "b has taken photos over") {
			t.Errorf("%+v: %q, %v", o, done.Notes, err)
		}
	}
}

func TestHomeThatIsCutOffDoubtsItsPromotion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const doubt = "can't ask b whether it has taken over"
		a, _ := mirrored(t, objects.Bucket{})
		a.dial = func(*site) (peer, error) { return silentPeer{new(int)}, nil }
		if _, err := a.promoteAll(); err == nil || !strings.Contains(err.Error(), doubt) {
			t.Errorf("without force: %v", err)
		}
		must(a.all.Create(ctx, "second", objects.Bucket{Site: a.site()}))
		began := time.Now()
		done := a.order(wire.SiteOrder{Do: wire.SitePromote, Site: "b", All: true, Force: true})
		if !strings.Contains(strings.Join(done.Notes, " "), doubt) || time.Since(began) != askTime {
			t.Errorf("with force: %q after %v", done.Notes, time.Since(began))
		}
		must(a.all.Create(ctx, "other", objects.Bucket{Site: objects.Site{Role: objects.Mirror, Peer: "b"}}))
		if _, err := a.promoteAll(); err == nil || !strings.Contains(err.Error(), "has not handed over other") {
			t.Errorf("beside a mirror: %v", err)
		}
	})
}

func TestPromotionOfAllFailsBesideAnUnconfirmedHome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, b := allRunning(t, false)
		b.network = func(*call, func(func()) *answer) (*answer, error) { return nil, io.EOF }
		for _, name := range []string{"first", "second"} {
			must(b.all.Create(ctx, name, objects.Bucket{Site: objects.Site{Role: objects.Home, Peer: "a"}}))
		}
		_, err := b.promoteAll()
		for _, part := range []string{"first, second", "The other buckets are promoted", "full rights"} {
			wantError(t, err, part)
		}
		if role := b.site().Role; role != objects.Home {
			t.Errorf("the mirror is a %s now", role)
		}
	})
}

func TestEachHomeIsAskedOnASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := mirrored(t, objects.Bucket{})
		for _, name := range []string{"first", "next", "other"} {
			must(a.all.Create(ctx, name, objects.Bucket{Site: a.site()}))
		}
		b.order(wire.SiteOrder{Do: wire.SitePromote, Bucket: photos, Force: true})
		dial := a.dial
		a.dial = func(s *site) (peer, error) { return distantPeer{must(dial(s))}, nil }
		if _, err := a.promoteAll(); err == nil || !strings.Contains(err.Error(), "b has taken photos over") {
			t.Error(err)
		}
	})
}

// distantPeer needs half of lookTime for each call.
type distantPeer struct{ peer }

func (p distantPeer) call(ctx context.Context, c *call, contents func(io.Writer) error) (*answer, error) {
	if !pause.For(ctx, lookTime/2) {
		return nil, ctx.Err()
	}
	return p.peer.call(ctx, c, contents)
}

func TestLeavingHomeTakesNoWritesAfterATakeover(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{})
	leaving := a.site()
	leaving.Role = objects.Leaving
	if err := must(a.bucket(photos)).SetSite(ctx, func(*objects.Bucket) (objects.Site, error) { return leaving, nil }); err != nil {
		t.Fatal(err)
	}
	force := wire.SiteOrder{Do: wire.SitePromote, Bucket: photos, Force: true}
	b.order(force)
	if _, err := a.Do(ctx, &force); err == nil || a.site().Role != objects.Leaving {
		t.Errorf("the old home is a %s: %v", a.site().Role, err)
	}
}

func TestOldHomeLetsClientsAbortUploads(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{})
	upload := must(a.all.Begin(ctx, photos, &objects.Object{Key: "film"}))
	b.order(wire.SiteOrder{Do: wire.SitePromote, Bucket: photos, Force: true})
	a.work()
	must(0, a.all.Abort(ctx, photos, "film", upload))

	refused := 0 // the upload of a version that arrives is not a client's
	must(0, b.putParts("film", "in two parts", objects.Object{}))
	a.bug = func(_ store.Buckets, c *store.Change) {
		if c.Edits[0].Set == store.Parts && errors.Is(a.all.Abort(ctx, photos, "film", c.Edits[0].Name.Key), objects.ErrNoUpload) {
			refused++
		}
	}
	if b.work(); refused != 2 {
		t.Errorf("%d attempts to abort the arrival of two parts were refused", refused)
	}
	wantEqual(t, a, b)
}

func TestWhatASetBackMirrorHasLostCountsAsUnsent(t *testing.T) {
	for _, c := range []struct {
		setBack, old bool
		unsent       string
	}{{true, false, "newer old"}, {true, true, "newer old"}, {false, false, ""}} {
		a, b := mirrored(t, objects.Bucket{})
		snapshot := copyOf(b.Store)
		must(a.put("newer", "was confirmed", objects.Object{}))
		if a.work(); c.setBack {
			b.restore(snapshot, true)
		}
		if b.order(wire.SiteOrder{Do: wire.SitePromote, Bucket: photos, Force: true}); c.old {
			a.likeRelease040()
		}
		must(b.put("old", "from the new home", objects.Object{}))
		a.work()
		b.work()
		wantEqual(t, a, b)
		if got := strings.Join(a.unsent(), " "); got != c.unsent || a.link().Unsent != c.setBack || a.site().Unsure {
			t.Errorf("%+v: %q are unsent, and the link is %+v", c, got, a.link())
		}
	}
}

func TestUsersThatASetBackMirrorHasLostNeedConsent(t *testing.T) {
	for _, setBack := range []bool{false, true} {
		a, b, send := allMirrored(t)
		a.work()
		snapshot, atB := copyOf(b.Store), &oneUser{"of a"}
		a.Users.(*oneUser).name = "newer"
		if send(a); setBack {
			b.restore(snapshot, true)
			b.Users = atB
		}
		b.order(wire.SiteOrder{Do: wire.SitePromote, Site: "a", All: true, Force: true})
		send(a)
		b.order(wire.SiteOrder{Do: wire.SiteMirror, Site: "a", All: true})
		send(b)
		if offer := a.order(wire.SiteOrder{Do: wire.SiteStatus}).Sites[0].Offer; (offer != nil) != setBack || a.Users.(*oneUser).name != "newer" {
			t.Errorf("set back: %v. The offer is %+v, and a has %v", setBack, offer, a.Users)
		}
	}
}

var (
	withLocks = objects.Bucket{Versioning: objects.Enabled, Locking: objects.Locking{Enabled: true}}
	tenYears  = time.Now().AddDate(10, 0, 0).Truncate(time.Second)
)

func retained(until time.Time) objects.Object {
	return objects.Object{Lock: objects.Lock{Mode: objects.Compliance, Until: until}}
}

func (n *node) extend(o *objects.Object) {
	must(n.all.Versions().Change(ctx, photos, o.Key, o.VersionID, objects.ChangeOptions{}, func(o *objects.Object) error { o.Lock.Until = tenYears; return nil }))
}

// wantLockSetAside checks a mirror that has given way. Its version must outlast all attempts to delete it, and must hold up nothing.
func wantLockSetAside(t *testing.T, mirror *node) {
	t.Helper()
	home := mirror.other
	wantEqual(t, home, mirror)
	mirror.order(wire.SiteOrder{Do: wire.SiteDiscard, Bucket: photos})
	if link := mirror.link(); !link.Unsent || home.link().LagKeys > 0 {
		t.Fatalf("the mirror has %+v, and the home %+v", link, home.link())
	}
	mirror.order(wire.SiteOrder{Do: wire.SiteAcknowledge, Bucket: photos})
	settle(t, mirror)
	kept, link := mirror.aside(), mirror.link()
	if len(kept) != 1 || !kept[0].Lock.Until.Equal(tenYears) || link.IsTroubled() {
		t.Fatalf("%+v is set aside, and the link is %+v", kept, link)
	}
	if content := must(io.ReadAll(must(mirror.all.Versions().Stored(ctx, photos, &kept[0].Object)))); string(content) != "figures" {
		t.Errorf("the version has %q", content)
	}
	must(mirror.photos().setToken(ctx, newToken(time.Now())))
	if home.work(); mirror.site().Role != objects.Home {
		t.Errorf("a planned promotion fails: %+v", home.link())
	}
}

func TestLockThatARestoredHomeDoesNotKnowIsSetAside(t *testing.T) {
	for _, extends := range []bool{false, true} {
		a, b := mirrored(t, withLocks)
		snapshot := copyOf(a.Store)
		if extends {
			short := must(a.put("ledger", "figures", retained(time.Now().Add(time.Hour))))
			snapshot = copyOf(a.Store)
			a.extend(short)
		} else {
			must(a.put("ledger", "figures", retained(tenYears)))
		}
		a.work()
		a.restore(snapshot, false)
		a.work()
		b.accept()
		a.work()
		wantLockSetAside(t, b)
	}
}

func TestExtensionThatWasNeverSentIsSetAside(t *testing.T) {
	a, b := mirrored(t, withLocks)
	short := must(a.put("ledger", "figures", retained(time.Now().Add(time.Hour))))
	a.work()
	a.extend(short)
	b.order(wire.SiteOrder{Do: wire.SitePromote, Bucket: photos, Force: true})
	a.work()
	if b.work(); len(a.unsent()) != 1 {
		t.Errorf("%q are unsent", a.unsent())
	}
	wantLockSetAside(t, a)
}

func TestOldHomeReportsANewHomeThatNeverCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := mirrored(t, objects.Bucket{})
		b.order(wire.SiteOrder{Do: wire.SitePromote, Bucket: photos, Force: true})
		a.work()
		if a.patrolOnce(); a.site().Role != objects.Mirror || a.link().Problem != "" {
			t.Fatalf("at first: %+v", a.link())
		}
		pause.For(ctx, silentAfter+time.Second)
		if a.patrolOnce(); !strings.Contains(a.link().Problem, "lacks the endpoint") || a.link().LagSeconds < silentAfter.Seconds() {
			t.Errorf("after the silence: %+v", a.link())
		}
		if b.work(); a.link().Problem != "" || a.link().LagSeconds >= silentAfter.Seconds() {
			t.Errorf("after the first call: %+v", a.link())
		}
	})
}
