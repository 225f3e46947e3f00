package topology

import (
	"fmt"
	"slices"
	"testing"

	"weed/internal/blob"
	"weed/internal/wire"
)

func TestPickNear(t *testing.T) {
	f, key := newFixture(t), layoutKey("", "000")
	servers := []*server{newServer("a:1", "dc1", "r1", 9), newServer("a:2", "dc1", "r1", 9), newServer("b:1", "dc1", "r1", 9)}
	report := func(s *server, usedPercent uint64) {
		s.hb.Disks = []wire.Disk{{Dir: "/d", TotalBytes: 100 << 40, FreeBytes: (100 - usedPercent) << 40, SpareBytes: 1 << 40}}
		f.Heartbeat(start, s.full())
	}
	for i, s := range servers { // volumes 11 to 13, 21 to 23, and 31 to 33
		s.hb.Machine = s.hb.URL[:1]
		for id := uint32(10*i + 11); id%10 <= 3; id++ {
			s.vols[id] = info(id, "", "000")
			report(s, 10)
		}
	}
	other, err := f.Pick(key, Preference{DataNode: "b:1"})
	if err != nil {
		t.Fatal(err)
	}
	want := func(near Near, ids ...blob.VolumeID) {
		t.Helper()
		var got []blob.VolumeID
		for range 8 {
			if target := near.Pick(f.Tree, key, other); target != nil {
				got = append(got, target.ID)
			}
		}
		if slices.Sort(got); !slices.Equal(slices.Compact(got), ids) {
			t.Errorf("near %+v: %v, want %v", near, slices.Compact(got), ids)
		}
	}
	want(Near{Name: "a:2"}, 21)
	want(Near{Name: "a"}, 11, 21)
	want(Near{Name: "c:1"})
	want(Near{})

	t.Log("a fuller disk is passed over, and gets no further volume")
	report(servers[0], 13)
	report(servers[1], 11)
	want(Near{Name: "a:1", Streams: true})
	want(Near{Name: "a:2", Streams: true}, 21, 22)
	if got := f.picks(9, key, Preference{}); !slices.Equal(got, []blob.VolumeID{11, 21, 22, 31}) {
		t.Error("active:", got)
	}
	report(servers[0], 11)
	want(Near{Name: "a", Streams: true}, 11, 12, 21, 22)
}

// Two active volumes are enough for three servers, but each server that asks gets one that it leads.
func TestEveryServerLeadsAVolume(t *testing.T) {
	f, key := newFixture(t), layoutKey("", "001")
	var servers []*server
	for i := range 3 {
		servers = append(servers, newServer(fmt.Sprint("s:", i+1), "dc1", "r1", 9))
	}
	for id := range uint32(6) {
		for _, s := range []*server{servers[id%3], servers[(id+1)%3]} {
			s.vols[id+1] = info(id+1, "", "001")
			f.beat(s.full())
		}
	}
	for _, s := range servers {
		other, err := f.Pick(key, Preference{})
		if err != nil {
			t.Fatal(err)
		}
		if target := (Near{Name: s.hb.URL}).Pick(f.Tree, key, other); target == nil || target.Locations[0].URL != s.hb.URL {
			t.Errorf("near %s: %+v", s.hb.URL, target)
		}
	}
}
