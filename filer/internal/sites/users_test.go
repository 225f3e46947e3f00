package sites

import (
	"context"
	"sync"
	"testing"

	"weed/filer/objects"
	"weed/internal/wire"
)

// oneUser stands for the users of a site.
type oneUser struct{ name string }

// usersMutex guards the names against the background work of sites.
var usersMutex sync.Mutex

func (u *oneUser) Share(context.Context) ([]wire.S3Key, error) {
	usersMutex.Lock()
	defer usersMutex.Unlock()
	return []wire.S3Key{{AccessKey: u.name}}, nil
}

func (u *oneUser) Follow(_ context.Context, _ string, shared []wire.S3Key, _, dryRun bool) (would wire.SiteOffer, _ error) {
	usersMutex.Lock()
	defer usersMutex.Unlock()
	name := ""
	if len(shared) > 0 {
		name = shared[0].AccessKey
	}
	if name != u.name {
		would = wire.SiteOffer{Changed: 1, Examples: []string{"changes " + name}}
	}
	if !dryRun {
		u.name = name
	}
	return would, nil
}

func (*oneUser) Adopt(context.Context, string) error { return nil }
func (*oneUser) Confine(func(string, string) bool)   {}

func TestRevokedUsersDoNotComeBack(t *testing.T) {
	for _, silent := range []bool{false, true} {
		a, b := newPair(t, objects.Bucket{})
		atA, atB := &oneUser{"revoked"}, &oneUser{}
		send := func(from *node, want string) {
			t.Helper()
			a.Users, b.Users = atA, atB
			for range 3 {
				if r, _, _ := from.registry(ctx); r.Sites[0].isUsersHome() {
					_ = from.sendUsers(ctx, r, &r.Sites[0], true)
				}
			}
			if got := map[*node]*oneUser{a: atB, b: atA}[from].name; got != want {
				t.Fatalf("silent: %v. %s has %q, want %q", silent, from.other.name, got, want)
			}
		}
		accept := func(at *node) {
			at.order(wire.SiteOrder{Do: wire.SiteAccept, Site: at.other.name, Offer: at.order(wire.SiteOrder{Do: wire.SiteStatus}).Sites[0].Offer.ID})
		}
		b.order(wire.SiteOrder{Do: wire.SiteSet, Site: "a", Accepts: []string{everything}})
		a.order(wire.SiteOrder{Do: wire.SiteMirror, Site: "b", All: true})
		var first func(func()) *answer
		a.network = func(c *call, deliver func(func()) *answer) (*answer, error) {
			if first == nil && c.Users != nil {
				first = deliver
			}
			return deliver(func() {}), nil
		}
		send(a, "revoked")
		snapshot := copyOf(a.Store)
		atA.name = "current"
		send(a, "current")
		if first(func() {}); atB.name != "current" {
			t.Fatal("a repeated message has brought the user back")
		}

		a.restore(snapshot, silent)
		if a.Users = atA; !silent {
			for range 2 { // also after a command has confirmed the site
				r, _, _ := a.registry(ctx)
				err := a.sendUsers(ctx, r, &r.Sites[0], true)
				if wantError(t, err, "also no revocation"); !r.Sites[0].isUsersHome() {
					t.Error("the status no longer shows the users")
				}
				a.order(wire.SiteOrder{Do: wire.SiteSet, Site: "b"})
			}
		}
		atA.name = "revoked"
		a.order(wire.SiteOrder{Do: wire.SiteMirror, Site: "b", All: true})
		send(a, "current")
		accept(b)
		send(a, "revoked")

		atA.name = "never sent"
		b.order(wire.SiteOrder{Do: wire.SitePromote, Site: "a", All: true, Force: true})
		atB.name = "of the new home"
		send(a, "of the new home") // which deposes a
		b.order(wire.SiteOrder{Do: wire.SiteMirror, Site: "a", All: true})
		send(b, "never sent")
		accept(a)
		send(b, "of the new home")
	}
}

// allMirrored returns two sites of which the second has the user of the first, and a function that lets a site send its users.
func allMirrored(t *testing.T) (a, b *node, send func(from *node)) {
	a, b = newPair(t, objects.Bucket{})
	a.Users, b.Users = &oneUser{"of a"}, &oneUser{}
	b.order(wire.SiteOrder{Do: wire.SiteSet, Site: "a", Accepts: []string{everything}})
	a.order(wire.SiteOrder{Do: wire.SiteMirror, Site: "b", All: true})
	send = func(from *node) {
		r, _, _ := from.registry(ctx)
		_ = from.sendUsers(ctx, r, &r.Sites[0], true)
	}
	if send(a); b.Users.(*oneUser).name != "of a" {
		t.Fatal("the user has not arrived")
	}
	return a, b, send
}

func TestNarrowedKeyLeavesNoUsersThatNobodyCanRevoke(t *testing.T) {
	a, b, send := allMirrored(t)
	b.order(wire.SiteOrder{Do: wire.SiteSet, Site: "a", Accepts: []string{photos}})
	if send(a); b.Users.(*oneUser).name != "" {
		t.Error("the mirrored user stays")
	}
}

func TestPromotionAtTheOtherSiteDoesNotWidenItsKey(t *testing.T) {
	a, b, send := allMirrored(t)
	b.order(wire.SiteOrder{Do: wire.SitePromote, Site: "a", All: true, Force: true})
	b.order(wire.SiteOrder{Do: wire.SiteSet, Site: "a", Accepts: []string{photos}})
	send(a)
	a.order(wire.SiteOrder{Do: wire.SitePromote, Site: "b", All: true, Force: true})
	send(b)
	if r, _, _ := b.registry(ctx); !r.Sites[0].Users.Follows || r.Sites[0].accepts(everything) {
		t.Errorf("got %+v", r.Sites[0])
	}
}

// Days may pass between a promotion and the first users from the new home.
func TestOldHomeAsksBeforeItLosesUsersThatItHasCreatedSince(t *testing.T) {
	for _, local := range []string{"of a", "created after the promotion"} {
		a, b, send := allMirrored(t)
		b.order(wire.SiteOrder{Do: wire.SitePromote, Site: "a", All: true, Force: true})
		send(a)
		atA := a.Users.(*oneUser)
		atA.name, b.Users.(*oneUser).name = local, "of b"
		b.order(wire.SiteOrder{Do: wire.SiteMirror, Site: "a", All: true})
		send(b)
		if offer := a.order(wire.SiteOrder{Do: wire.SiteStatus}).Sites[0].Offer; local != "of a" {
			if atA.name != local || offer == nil {
				t.Fatalf("the old home has %q, and the offer %+v", atA.name, offer)
			}
			a.order(wire.SiteOrder{Do: wire.SiteAccept, Site: "b", Offer: offer.ID})
			send(b)
		}
		if atA.name != "of b" {
			t.Errorf("with %q, the old home ends with %q", local, atA.name)
		}
	}
}
