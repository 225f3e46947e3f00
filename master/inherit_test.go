package master

import (
	"slices"
	"testing"

	"weed/internal/wire"
	"weed/master/state"
)

// heirOf returns a server that was split from another server, and claims that server's copy of volume 1 in an epoch.
func heirOf(former *volumeServer, epoch uint64) *volumeServer {
	v := former.f.volumeServer("dc1", "r1", 40)
	v.volumes[1] = former.copies()[1]
	v.hb.Former, v.hb.Inherited = former.url, []wire.Inherited{{ID: 1, Epoch: epoch}}
	return v
}

func TestDisksTakeThePlacesOfTheirFormerServers(t *testing.T) {
	f := start(t, nil)
	a, b, _ := paired(f, 0)
	first, second := heirOf(a, 1), heirOf(b, 1)
	want := func(why string, epoch uint64, primary, other *volumeServer) {
		t.Helper()
		if r := f.record(1); r.Epoch != epoch || r.Primary != state.ServerID(primary.url) || !slices.Equal(f.membersOf(1), urlsOf(primary, other)) {
			t.Fatalf("%s: %+v", why, r)
		}
	}
	first.beatOnce(true)
	want("the former server still has its copy", 1, a, b)

	f.stop()
	f.run()
	first.beatOnce(true)
	want("a new leader", 2, first, b)
	second.beatOnce(true)
	want("a claim of an earlier epoch", 2, first, b)
	second.hb.Inherited[0].Epoch = 2
	second.beatOnce(false)
	want("a claim of the epoch on record", 3, first, second)
	second.beatOnce(false)
	want("a repeated claim", 3, first, second)
}

func TestOnlyCopyIsInheritedOnce(t *testing.T) {
	f := start(t, nil)
	a := f.joined("dc1", "r1", 40)
	f.get("/vol/grow?count=1").want(t, 200, "")
	first, second := heirOf(a, 0), heirOf(a, 0)
	f.stop()
	f.run()
	first.beatOnce(true)
	second.beatOnce(true)
	if got := f.membersOf(1); !slices.Equal(got, urlsOf(first)) {
		t.Errorf("the members are %s, want %s", got, first.url)
	}
}
