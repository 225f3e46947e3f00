package leadership

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"testing"

	"weed/internal/test/seeded"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// mostGarbage returns the largest share of garbage in any volume.
func (s *simStore) mostGarbage() (most float64) {
	s.Tree.Walk(func(at topology.ServerStatus) {
		for _, info := range at.Volumes {
			most = max(most, float64(info.DeletedByteCount)/float64(max(info.SizeBytes, 1)))
		}
	})
	return most
}

// trickle writes to all disks for some heartbeat intervals.
func (s *simStore) trickle(pulses int) {
	for range pulses {
		s.Do(func() {
			for range 32 {
				s.put(100 << 20)
			}
		})
		s.Pass(s.Cfg.Pulse)
	}
}

func TestVacuumsWaitWhileClientsWrite(t *testing.T) {
	t.Parallel()
	for _, erasure := range []state.Policy{{}, {Mode: state.Auto}} {
		s := startSimStore(t, 0, terabyte/2, func(c *node.Config) { c.Erasure = erasure }, equal(3, 8))
		s.fillTo(4 * terabyte)
		s.trickle(4)
		s.remove(0.5)
		if s.trickle(40); s.mostGarbage() < 0.49 {
			t.Fatalf("%v: half of each volume is garbage, and busy disks are vacuumed", erasure)
		}
		s.remove(0.6)
		if s.trickle(200); s.mostGarbage() >= 0.75 {
			t.Fatalf("%v: busy disks keep %.2f of garbage\n%s", erasure, s.mostGarbage(), s)
		}
		s.remove(0.5)
		if s.rest(); s.mostGarbage() >= 0.3 {
			t.Fatalf("%v: idle disks keep %.2f of garbage\n%s", erasure, s.mostGarbage(), s)
		}
	}
}

func TestStoreThatDeletesAsMuchAsItWritesRefusesNothing(t *testing.T) {
	t.Parallel()
	// In the kept histories, the fullest disk once got all writes. It was full before any volume was worth a vacuum.
	seeded.Histories{Count: 1, Kept: []uint64{70, 140}}.Run(t, func(t *testing.T, seed uint64) { deleteAsMuchAsIsWritten(t, simRun{seed: seed}) })
}

func deleteAsMuchAsIsWritten(t *testing.T, r simRun) {
	s := r.start(t, 0, terabyte/2, onlyCopies, equal(3, 8))
	kept, paced := s.usable()*85/100, false
	s.fillTo(kept)
	for pulse := range 300 {
		s.remove(0.002)
		s.Do(func() {
			if s.put(kept-s.data) == 0 {
				t.Errorf("a write is refused after %d intervals", pulse)
			}
		})
		if s.Pass(s.Cfg.Pulse); t.Failed() {
			t.Fatal(s)
		}
		paced = paced || s.leader.Redundancy.Freeing.Pace() > 0
		s.Tree.WalkServers(func(at topology.ServerStatus) {
			if at.Disks[0].IsFull() {
				t.Errorf("%s is full", at.Name)
			}
		})
	}
	if !paced {
		t.Error("the writers were never given a pace")
	}
}

func TestDamagedGarbageOfACodedVolumeIsVacuumed(t *testing.T) {
	t.Parallel()
	s := newSimStore(t, 1, 48, equal(3, 8))
	s.fillTo(s.usable() / 3)
	s.remove(0.02)
	s.rest()
	s.mu.Lock()
	d := s.disks[0]
	ids := slices.Collect(maps.Keys(d.copies))
	shuffle(s, ids, cmp.Compare)
	for _, id := range ids {
		if c := d.copies[id]; c.Code != 0 && c.DeletedByteCount > 0 {
			d.needsVacuum = id
		}
	}
	s.mu.Unlock()
	s.rest()
	if c := d.copies[d.needsVacuum]; c == nil || c.DeletedByteCount > 0 || c.Code == 0 {
		t.Errorf("volume %d is %+v\n%s", d.needsVacuum, c, s)
	}
}

func TestVacuumsWaitForSnapshots(t *testing.T) {
	t.Parallel()
	for _, erasure := range []state.Policy{{}, {Mode: state.Auto}} {
		s := startSimStore(t, 0, terabyte/2, func(c *node.Config) { c.Erasure = erasure }, equal(3, 8))
		garbageAfter := func(change func(*simDisk)) uint64 {
			s.mu.Lock()
			for _, d := range s.disks {
				change(d)
			}
			s.mu.Unlock()
			s.rest()
			return s.space().Stored.GarbageBytes
		}
		s.fillTo(4 * terabyte)
		garbageAfter(func(d *simDisk) { d.unfreed.Bytes = terabyte })
		s.remove(0.5)
		all := garbageAfter(func(*simDisk) {})
		if stored := s.space().Stored; all < (stored.DataBytes+stored.RedundancyBytes+stored.UnencodedBytes)/100*99 {
			t.Fatalf("%v: disks that have freed nothing are vacuumed: %+v", erasure, stored)
		}
		if garbageAfter(func(d *simDisk) { d.unfreed.Lasts = true }) != all || len(s.leader.Redundancy.Freeing.Vacuums().Chosen) > 0 {
			t.Fatalf("%v: vacuums run beside snapshots, or are expected", erasure)
		}
		if garbageAfter(func(d *simDisk) { d.needsVacuum = slices.Min(slices.Collect(maps.Keys(d.copies))) }) >= all {
			t.Errorf("%v: a vacuum that repairs damage waits", erasure)
		}
		if left := garbageAfter(func(d *simDisk) { d.unfreed = wire.Unfreed{} }); left > 0 {
			t.Errorf("%v: %d bytes of garbage outlive the snapshots", erasure, left)
		}
	}
}

func TestAccountFollowsTheData(t *testing.T) {
	t.Parallel()
	s := newSimStore(t, 2, 48, equal(8, 8))
	s.fillTo(s.usable() / 4)
	s.remove(0.1)
	s.rest()
	var used float64
	s.Tree.WalkServers(func(at topology.ServerStatus) { used += float64(at.Disks[0].TotalBytes - at.Disks[0].FreeBytes) })
	got, data := s.space().Stored, float64(s.data)
	for name, figure := range map[string]struct {
		got  uint64
		want float64
	}{"data": {got.DataBytes, data}, "parity of 6+2": {got.RedundancyBytes, data / 3}, "garbage": {got.GarbageBytes, used / 10},
		"copies that wait": {got.UnencodedBytes, used*0.9 - data*8/6}} {
		if figure.got == 0 || math.Abs(float64(figure.got)-figure.want) > figure.want/100 {
			t.Errorf("%s: %d bytes, want %.0f", name, figure.got, figure.want)
		}
	}
}
