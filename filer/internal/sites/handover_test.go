package sites

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weed/filer/objects"
	"weed/internal/bucket/events"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// oldHome makes calls as release 0.4.0 does.
type oldHome struct{ *node }

func (p oldHome) call(ctx context.Context, c *call, contents func(io.Writer) error) (*answer, error) {
	c.KnowsHandover = false
	return p.node.call(ctx, c, contents)
}

// allRunning returns two sites with their background work, of which the first mirrors everything to the second.
func allRunning(t *testing.T, oldB bool) (a, b *node) {
	a, b, _ = allMirrored(t)
	if oldB {
		b.dial = func(*site) (peer, error) { return oldHome{b}, nil }
	}
	running, stop := context.WithCancel(ctx)
	var group sync.WaitGroup
	group.Go(func() { a.lead(running) })
	group.Go(func() { b.lead(running) })
	t.Cleanup(func() { stop(); group.Wait() })
	pause.For(ctx, 5*time.Second)
	return a, b
}

func (n *node) user() string { return must(n.Users.Share(ctx))[0].AccessKey }

func (n *node) setUser(name string) {
	must(n.Users.Follow(ctx, "", []wire.S3Key{{AccessKey: name}}, false, false))
}

func (n *node) promoteAll() (wire.SiteResult, error) {
	return n.Do(ctx, &wire.SiteOrder{Do: wire.SitePromote, Site: n.other.name, All: true})
}

func TestPlannedPromotionTakesEverythingAlongOrRefuses(t *testing.T) {
	for _, c := range []struct {
		oldB bool
		wait time.Duration
	}{{false, time.Second}, {false, time.Minute}, {true, time.Minute}} {
		synctest.Test(t, func(t *testing.T) {
			a, b := allRunning(t, c.oldB)
			a.setUser("changed just now")
			must(a.all.Create(ctx, "new", objects.Bucket{}))
			if done := must(b.promoteAll()); done.Count != 2 || b.user() != "changed just now" {
				t.Fatalf("%+v: got %+v and %q", c, done, b.user())
			}

			b.setUser("without the deleted user")
			must(b.all.Create(ctx, "newer", objects.Bucket{}))
			pause.For(ctx, c.wait)
			_, err := a.promoteAll()
			if wantError(t, err, "site.mirror -all there"); a.site().Role != objects.Mirror {
				t.Fatalf("%+v: the refused promotion has left %+v", c, a.site())
			}
			forced := a.order(wire.SiteOrder{Do: wire.SitePreviewPromotion, Site: "b", All: true, Force: true})
			if !strings.Contains(strings.Join(forced.Notes, " "), "revoked work again") {
				t.Errorf("%+v: a forced promotion says %q", c, forced.Notes)
			}

			b.order(wire.SiteOrder{Do: wire.SiteMirror, Site: "a", All: true})
			if done := must(a.promoteAll()); done.Count != 3 || a.user() != "without the deleted user" {
				t.Errorf("%+v: got %+v and %q", c, done, a.user())
			}
		})
	}
}

func TestPlannedPromotionNamesBucketsWithoutAMirror(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := allRunning(t, false)
		must(b.all.Create(ctx, "taken", objects.Bucket{}))
		must(a.all.Create(ctx, "taken", objects.Bucket{}))
		_, err := b.promoteAll()
		wantError(t, err, "no mirror here: taken")
		a.order(wire.SiteOrder{Do: wire.SiteUnlink, Bucket: "taken"})
		if done := must(b.promoteAll()); !strings.Contains(done.Notes[0], "stay at a: taken") {
			t.Errorf("got %q", done.Notes)
		}
	})
}

func TestPromotionFirstNamesWhatWillDiffer(t *testing.T) {
	a, b, _ := allMirrored(t)
	rules := events.Rules{{ID: "r", Form: events.Queue, ARN: events.ARN("hook"), Events: []string{"s3:ObjectCreated:*"}}}
	must(a.all.ChangeBucket(ctx, photos, func(in *objects.Bucket) error {
		in.Lifecycle, in.Settings = "rules", map[string]string{"events": rules.Encode()}
		return nil
	}))
	a.work()
	notes := strings.Join(b.order(wire.SiteOrder{Do: wire.SitePreviewPromotion, Bucket: photos}).Notes, "\n")
	for _, want := range []string{"lifecycle rules", "lacks the targets hook", "no rights in a promoted bucket", "site.set -endpoint", "uploads"} {
		if !strings.Contains(notes, want) || b.site().Role != objects.Mirror {
			t.Errorf("%q is not in\n%s", want, notes)
		}
	}
}

func TestVerifyComparesUsers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := allRunning(t, false)
		verify := func(fix bool) wire.SiteProof {
			proofs := a.order(wire.SiteOrder{Do: wire.SiteVerify, Fix: fix}).Proofs
			return proofs[len(proofs)-1]
		}
		a.setUser("on its way")
		if proof := verify(false); proof.Bucket != usersName || !proof.IsEqual() {
			t.Errorf("got %+v", proof)
		}
		b.setUser("damaged")
		if proof := verify(true); proof.Differing != 1 || proof.Named[0] != "on its way differs" {
			t.Errorf("got %+v", proof)
		}
		if proof := verify(false); !proof.IsEqual() {
			t.Errorf("after -fix: %+v", proof)
		}
	})
}

func TestKeyForNamedBucketsLearnsNothingAboutUsers(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{})
	b.Users = &oneUser{"local"}
	for _, op := range []op{opCompareUsers, opHandover} {
		if _, err := a.ask(ctx, a, &call{Op: op, Inventory: &inventory{}}, nil); err == nil {
			t.Errorf("%s was served", op)
		}
	}
}
