package topology

import (
	"slices"
	"testing"

	"weed/internal/blob"
	"weed/internal/wire"
)

// Two active volumes serve three servers. When the one that has copies of both is to be avoided, a third takes its turns, too.
func TestActivate(t *testing.T) {
	f := newFixture(t)
	key := layoutKey("", "001")
	a, b, c := newServer("a:1", "dc1", "r1", 9), newServer("b:1", "dc1", "r1", 9), newServer("c:1", "dc1", "r1", 9)
	for id, holders := range [][]*server{{a, b}, {b, c}, {a, c}} {
		for _, s := range holders {
			s.vols[uint32(id+1)] = info(uint32(id+1), "", "001")
		}
		for _, s := range holders {
			f.beat(s.full())
		}
	}
	if got := f.picks(9, key, Preference{}); !slices.Equal(got, []blob.VolumeID{1, 2}) {
		t.Fatal("active before:", got)
	}
	atB := func(copies []*Location) (n int) {
		for _, at := range copies {
			if at.URL == "b:1" {
				n++
			}
		}
		return n
	}
	if f.Activate(key, Preference{DataCenter: "dc2"}, 1, atB) || f.Activate(key, Preference{}, 0, atB) || f.Activate(layoutKey("x", "001"), Preference{}, 1, atB) {
		t.Error("one is active that is not wanted")
	}
	if !f.Activate(key, Preference{}, 1, atB) {
		t.Fatal("there is one without a copy at b")
	}
	f.check()
	if got := f.picks(9, key, Preference{}); !slices.Equal(got, []blob.VolumeID{1, 2, 3}) {
		t.Fatal("active then:", got)
	}
}

// Server a needs a new active volume. That volume doubles the writes of b or of c.
func TestSuccessorAvoidsTheFullestDisk(t *testing.T) {
	for spareOfB, want := range map[uint64]blob.VolumeID{100: 4, 500: 3} {
		f := newFixture(t)
		a, b, c := newServer("a:1", "dc1", "r1", 9), newServer("b:1", "dc1", "r1", 9), newServer("c:1", "dc1", "r1", 9)
		b.hb.Disks, c.hb.Disks = []wire.Disk{{TotalBytes: 1000, SpareBytes: spareOfB}}, []wire.Disk{{TotalBytes: 1000, SpareBytes: 900}}
		for id, holders := range [][]*server{{a, b}, {b, c}, {a, b}, {a, c}} {
			for _, s := range holders {
				s.vols[uint32(id+1)] = info(uint32(id+1), "", "001")
				f.beat(s.full())
			}
		}
		f.beat(a.delta([]uint32{1}))
		if got := f.picks(9, layoutKey("", "001"), Preference{}); !slices.Equal(got, []blob.VolumeID{2, want}) {
			t.Errorf("b has %d spare bytes, and the volumes %v are active", spareOfB, got)
		}
	}
}
