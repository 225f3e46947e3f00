package topology

import (
	"errors"
	"testing"

	"weed/internal/blob"
	"weed/internal/wire"
)

// TestSlotsWithoutRoom: nothing is placed on a server whose disks are full, though it has slots, and it has room again with
// the next heartbeat that says so.
func TestSlotsWithoutRoom(t *testing.T) {
	f := newFixture(t)
	full, other := newServer("full:1", "a", "1", 7), newServer("other:1", "a", "1", 7)
	full.hb.Blocked = 7
	full.hb.Disks = []wire.Disk{{Dir: "/data", ShortBytes: 5}}
	f.beat(full.full())
	key := layoutKey("", "000")
	if _, err := f.Reserve(key, Preference{}, 0); !errors.Is(err, ErrNoFreeSlots) {
		t.Fatalf("only a full server: %v", err)
	}
	f.beat(other.full())
	plans, err := f.Reserve(key, Preference{}, 7)
	if err != nil || len(plans) != 7 {
		t.Fatalf("%d plans, %v", len(plans), err)
	}
	for _, plan := range plans {
		if plan.Servers[0].URL != "other:1" {
			t.Errorf("a volume is placed on %s", plan.Servers[0].URL)
		}
	}
	if c := f.Counts(); c.Max != 14 || c.Free != 0 {
		t.Errorf("%+v", c)
	}
	full.hb.Blocked, full.hb.Disks = 0, nil
	f.beat(full.full())
	if c := f.Counts(); c.Free != 7 {
		t.Errorf("with room again: %+v", c)
	}
}

// TestReserveOnAServerThatMoved: a server is asked for by its address, whatever its name.
func TestReserveOnAServerThatMoved(t *testing.T) {
	f := newFixture(t)
	s := newServer("old:1", "a", "1", 7)
	s.hb.Address = "new:1"
	f.beat(s.full())
	if plans, err := f.Reserve(layoutKey("", "000"), Preference{DataNode: "new:1"}, 1); err != nil || plans[0].Servers[0].URL != "new:1" {
		t.Errorf("%v, %v", plans, err)
	}
}

// TestCopiesNeedRoom: a copy goes only where a disk can take it, and balancing moves nothing where it does not fit.
func TestCopiesNeedRoom(t *testing.T) {
	f := boundFixture(t)
	from, small, large := newServer("from:1", "a", "1", 10), newServer("small:1", "a", "1", 100), newServer("large:1", "a", "1", 10)
	small.hb.Disks = []wire.Disk{{SpareBytes: 500}, {SpareBytes: 600}}
	large.hb.Disks = []wire.Disk{{SpareBytes: 2000}}
	key := layoutKey("", "000")
	for id := uint32(1); id <= 6; id++ {
		i := info(id, "", "000")
		i.SizeBytes = 900
		from.vols[id] = i
		f.Bind(blob.VolumeID(id), Group{Key: key, Epoch: 1, Members: []string{"from:1"}, Open: true})
	}
	f.beat(from.full())
	f.beat(small.full())
	isFrom := func(name string) bool { return name == "from:1" }
	if _, err := f.ReserveCopy(key, nil, 900, isFrom); !errors.Is(err, ErrNoRoom) {
		t.Errorf("no disk has room: %v", err)
	}
	f.beat(large.full())
	plan, err := f.ReserveCopy(key, nil, 900, isFrom)
	if err != nil || plan.Servers[0].URL != "large:1" {
		t.Fatalf("%+v, %v", plan, err)
	}
	f.Release(plan)
	moves := f.Balance(100)
	for _, m := range moves {
		if m.To != "large:1" {
			t.Errorf("%+v", m)
		}
	}
	if len(moves) != 2 {
		t.Errorf("%d volumes of 900 bytes are to go where 2000 are free", len(moves))
	}
}
