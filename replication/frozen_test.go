package replication

import (
	"testing"

	"weed/internal/test/thin"
)

// frozenSeeds is the first history in which the disks of last copies turn read-only.
const frozenSeeds = 1 << 20

// freeze makes the disk of a last copy read-only for a while.
func (s *sim) freeze(c *simCopy) {
	if !s.freezes || s.calm || c.group.frost != unfrozen || s.chance(0.5) {
		return
	}
	if c.group.Freeze(); c.group.frost == unfrozen {
		return
	}
	x := c.server
	s.logf("%s v%d: is frozen", x.id, c.volume.id)
	s.on(x, simLease+s.upTo(6*simLease), func() {
		if x.copies[c.volume.index] == c && c.group.frost != unfrozen {
			c.do(c.group.Failed(x.clock()))
		}
	})
}

func TestSimWithReadOnlyDisks(t *testing.T) {
	// A power cut takes the end of the successor's log. The masters lose their records, and hear of the frozen copy first.
	for _, seed := range []uint64{1055623, 1053450} {
		if failure, _ := simRun(seed, bugs{}, nil); failure != "" {
			t.Errorf("seed %d: %s", seed, failure)
		}
	}
	if seed, failure, _ := simAll(frozenSeeds, thin.Of(400), bugs{}); failure != "" {
		t.Errorf("seed %d: %s", seed, failure)
	}
}

func TestOnlyAWholeSuccessorLeads(t *testing.T) {
	for _, losesLog := range []bool{false, true} {
		n := &pairNet{t: t, now: 100 * simLease, leases: map[Server]*Leases{}}
		for _, s := range []Server{"a", "b"} {
			n.leases[s] = NewLeases(1<<20, Times{Lease: simLease}, n.now)
		}
		kept := Durable{Config: Config{Epoch: 1, Primary: "a", Members: []Server{"a"}, Copies: 2}, Complete: 1, History: History{{1, LogStart}}}
		a := NewGroup(7, "a", n.leases["a"], kept, Origin{}, 1000, true, n.now)
		b := NewGroup(7, "b", n.leases["b"], Durable{}, Origin{}, LogStart, false, n.now)
		n.groups = map[Server]*Group{"a": a, "b": b}
		if _, _, err := a.Propose(8, false, n.now); err != nil { // its sync fails
			t.Fatal(err)
		}
		a.Freeze()
		effects, err := a.Learn("b", n.now)
		if n.carry("a", effects); err != nil || !a.Readable(n.now) || a.Accepts(false) == nil {
			t.Fatalf("a frozen copy must serve reads, and only reads: %v", err)
		}
		if n.tick(); len(n.asked) != 1 || n.asked[0].Primary != "b" || b.length != 1000 || a.Readable(n.now) {
			t.Fatalf("asked for %+v, the successor has %d bytes, and the primary is %+v", n.asked, b.length, a.Status())
		}
		if losesLog {
			b.Renew()
		}
		if b.Configured(n.asked[0], n.now); (b.role == Primary) == losesLog {
			t.Errorf("with losesLog=%v, the successor is %+v", losesLog, b.Status())
		}
	}
}
