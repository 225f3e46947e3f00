package topology

import (
	"errors"
	"slices"
	"testing"
	"time"
)

// TestMovedServer: what is bound to a server stays so wherever that goes, and clients are sent to where it is.
func TestMovedServer(t *testing.T) {
	f := newFixture(t)
	key := layoutKey("", "000")
	a, b := newServer("a:1", "dc1", "r1", 7), newServer("b:1", "dc1", "r1", 7)
	f.Bind(1, Group{Key: key, Members: []string{"a:1"}, Open: true})
	a.vols[1] = info(1, "", "000")
	f.beat(a.full())
	f.beat(b.full())
	a.hb.Address, a.hb.Incarnation = "c:1", 2
	if out := f.beat(a.delta(nil)); !out.Resend {
		t.Fatalf("%+v", out)
	}
	if out := f.beat(a.full()); !out.Joined || out.Conflicts != nil || out.At.Name != "a:1" || out.At.URL != "c:1" || out.At.PublicURL != "c:1" {
		t.Fatalf("%+v", out)
	}
	if at := f.urls(1); !slices.Equal(at, []string{"c:1"}) || !f.Presence(1, "a:1").Holds || f.Serves("c:1") {
		t.Fatalf("volume 1 is at %v", at)
	}
	if ids := f.picks(2, key, Preference{DataNode: "c:1"}); len(ids) != 1 {
		t.Errorf("picked %v", ids)
	}
	if plans, err := f.Reserve(key, Preference{DataNode: "c:1"}, 1); err != nil || plans[0].Servers[0].Name != "a:1" {
		t.Errorf("a new volume is planned at %+v, %v", plans, err)
	}
	if _, err := f.Pick(key, Preference{DataNode: "a:1"}); !errors.Is(err, ErrUnknownNode) {
		t.Errorf("its former address is a place: %v", err)
	}
	// One that comes to the address of another one says that this has left it.
	b.hb.Address, b.hb.Incarnation = "c:1", 2
	f.now = f.now.Add(time.Millisecond)
	f.beat(b.full())
	if p := f.Presence(1, "a:1"); p.Here || !p.LastSeen.Equal(start) || !f.Serves("b:1") {
		t.Errorf("%+v", p)
	}
}
