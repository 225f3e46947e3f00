package leadership

import (
	"testing"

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
	s := startSimStore(t, 0, terabyte/2, func(c *node.Config) { c.Erasure = state.Policy{} }, equal(3, 8))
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
	for id, c := range d.copies {
		if c.Code != 0 && c.DeletedByteCount > 0 {
			d.needsVacuum = id
		}
	}
	s.mu.Unlock()
	s.rest()
	if c := d.copies[d.needsVacuum]; c == nil || c.DeletedByteCount > 0 || c.Code == 0 {
		t.Errorf("volume %d is %+v\n%s", d.needsVacuum, c, s)
	}
}
