package topology

import (
	"fmt"
	"testing"

	"weed/internal/blob"
	"weed/internal/wire"
)

// To find a place for a volume or a copy, few servers are looked at, however many there are.
func TestWorkOfPlaces(t *testing.T) {
	const servers, volumes = 2000, 1000
	f := newFixture(t)
	for i := range servers {
		f.beat(newServer(fmt.Sprintf("s%d:1", i), "dc1", "r1", 10).full())
	}
	f.looks = 0
	key := layoutKey("", "001")
	for id := range blob.VolumeID(volumes) {
		plans, err := f.Reserve(key, Preference{}, 1)
		if err != nil {
			t.Fatal(err)
		}
		copies := []wire.VolumeInfo{info(uint32(id+1), "", "001"), info(uint32(id+1), "", "001")}
		f.Settle(f.now, plans[0], copies)
		plan, err := f.ReserveCopy(key, []Location{*plans[0].Servers[0]}, 1, nil)
		if err != nil {
			t.Fatal(err)
		}
		f.Release(plan)
	}
	if f.looks > 10*volumes {
		t.Errorf("%d looks at servers for %d volumes", f.looks, volumes)
	}
	if c := f.Counts(); c.Copies != 2*volumes {
		t.Errorf("%+v", c)
	}
	// They are spread evenly: those with the most free slots come first.
	f.mu.RLock()
	defer f.mu.RUnlock()
	for _, n := range f.nodes {
		if len(n.volumes) != 2*volumes/servers {
			t.Fatalf("%s has %d volumes", n.at.URL, len(n.volumes))
		}
	}
}

func TestSharing(t *testing.T) {
	f := newFixture(t)
	add := func(url, public string) *Location {
		s := newServer(url, "dc1", "r1", 10)
		s.hb.PublicURL = public
		out, err := f.Heartbeat(f.now, s.full())
		if err != nil {
			t.Fatal(err)
		}
		return out.At
	}
	for _, row := range []struct{ url, public, with string }{
		{"a:1", "a:1", ""}, {"b:1", "p:1", ""}, {"c:1", "p:1", "b:1"}, {"d:1", "a:1", "a:1"}, {"p:1", "p:1", "b:1"},
	} {
		with := ""
		if other := f.Sharing(add(row.url, row.public)); other != nil {
			with = other.URL
		}
		if with != row.with {
			t.Errorf("%s shares with %q, want %q", row.url, with, row.with)
		}
	}
	f.check()
}
