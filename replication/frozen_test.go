package replication

import (
	"testing"

	"weed/internal/test/thin"
)

// frozenSeeds is the first history in which the disks of last copies turn read-only.
const frozenSeeds = 1 << 20

// freeze makes the disk of a last copy read-only, also across restarts. Half of those disks stay so until a successor has taken over.
func (s *sim) freeze(c *simCopy) {
	if !s.freezes || s.calm || s.chance(0.5) {
		return
	}
	x := c.server
	if c.readOnly { // faults are most telling during a handover
		members := c.volume.config.Members
		if y := s.byID(members[s.rng.IntN(len(members))]); s.chance(0.3) {
			s.inflict([]int{faultKill, faultPower, faultCutOff, faultMasters}[s.rng.IntN(4)], y)
		}
		return
	}
	if int64(c.synced) < c.origin.Floor { // a log that may end below its floor gives no complete successor
		return
	}
	if c.group.Freeze(); !c.group.frozen {
		return
	}
	s.logf("%s v%d: is frozen", x.id, c.volume.id)
	if c.readOnly = true; c.volume.config.Copies > 1 && s.chance(0.5) {
		return
	}
	s.after(simLease+s.upTo(12*simLease), func() {
		c.readOnly = false
		s.on(x, 0, func() {
			if x.copies[c.volume.index] == c && c.group.frozen {
				c.do(c.group.Failed(x.clock()))
			}
		})
	})
}

func TestSimWithReadOnlyDisks(t *testing.T) {
	// The frozen copy fails, and a power cut takes the end of the successor's log. In the last history, a renewal is interrupted.
	for _, seed := range []uint64{1050024, 1051393, 1063258} {
		if failure, _ := simRun(seed, bugs{}, nil); failure != "" {
			t.Errorf("seed %d: %s", seed, failure)
		}
	}
	if seed, failure, _ := simAll(frozenSeeds, thin.Of(200), bugs{}); failure != "" {
		t.Errorf("seed %d: %s", seed, failure)
	}
}

// restartedAlone returns the group of a server that was the only member in the last epoch that it has saved.
func restartedAlone() (*Group, Instant) {
	const now = 100 * simLease
	kept := Durable{Config: Config{Epoch: 1, Primary: "a", Members: []Server{"a"}, Copies: 2}, Complete: 1, History: History{{1, LogStart}}}
	return NewGroup(7, "a", NewLeases(1<<20, Times{Lease: simLease}, now), kept, Origin{}, 1000, false, now), now
}

func TestOnlyMastersConfirmARestartedOnlyMember(t *testing.T) {
	a, now := restartedAlone()
	unsaved := Config{Epoch: 2, Primary: "a", Members: []Server{"a"}, Copies: 2}
	if a.Receive("c", Message{Kind: MsgConfig, Epoch: 2, Config: &unsaved}, now); a.Readable(now) {
		t.Error("it serves reads in an epoch that only a former learner remembers")
	}
	if a.Configured(unsaved, now); !a.Readable(now) {
		t.Error("it does not believe the masters")
	}
}

func TestRestartedOnlyMemberBeginsNoEpochWithASuccessor(t *testing.T) {
	a, now := restartedAlone()
	if a.Configured(Config{Epoch: 5, Primary: "a", Members: []Server{"a", "b"}, Copies: 2}, now); !a.Status().Returning {
		t.Errorf("it has to ask for the next epoch: %+v", a.Status())
	}
}

func TestSuccessorServesNothingBeforeItTakesOver(t *testing.T) {
	a, now := restartedAlone()
	b := NewGroup(7, "b", NewLeases(1<<20, a.times, now), Durable{}, Origin{}, LogStart, false, now)
	n := &pairNet{t: t, now: now, groups: map[Server]*Group{"a": a, "b": b}, leases: map[Server]*Leases{"a": a.leases, "b": b.leases}}
	a.Configured(a.without(nil), now)
	if _, _, err := a.Propose(8, false, now); err != nil { // its sync fails
		t.Fatal(err)
	}
	a.Freeze()
	effects, err := a.Learn("b", now)
	if n.carry("a", effects); err != nil || a.Accepts(false) == nil {
		t.Fatalf("a frozen copy must take learners, and no writes: %v", err)
	}
	n.tick()
	n.carry("a", a.Configured(n.asked[0], n.now))
	if n.tick(); !b.complete() || b.length != 1000 || b.Readable(n.now) || !a.Readable(n.now) {
		t.Errorf("the frozen copy is %+v, and its successor %+v", a.Status(), b.Status())
	}
}
