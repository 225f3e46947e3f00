package leadership

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"weed/internal/test/thin"
	"weed/internal/wire"
	"weed/master/internal/node"
)

func (s *simStore) workOf(kind wire.WorkKind) wire.Work {
	return s.leader.Redundancy.Summary().Work[kind]
}

// takeArrivals returns how many copies and shards were written for each volume since the last call.
func (s *simStore) takeArrivals() (arrived map[uint32]int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	arrived, s.arrived = s.arrived, map[uint32]int{}
	return arrived
}

func (s *simStore) wantWrites() {
	s.t.Helper()
	goal := s.data + s.limit
	if s.fillTo(goal); s.data < goal {
		s.t.Fatalf("the store takes no writes\n%s", s)
	}
}

func TestDrainOfCopiesNeedsItsBytes(t *testing.T) {
	t.Parallel()
	s := newStoreOfCopies(t, 96, equal(3, 8))
	s.fillTo(s.usable() * 8 / 10)
	var lacking float64
	for i, d := range s.disks {
		if disk := d.describe(); i == 0 {
			lacking += float64(disk.TotalBytes - disk.FreeBytes)
		} else {
			lacking -= float64(disk.SpareBytes)
		}
	}
	err := s.beginDrain(s.disks[0])
	_, figure, _ := strings.Cut(fmt.Sprint(err), "the other disks lack ")
	var named float64
	if _, _ = fmt.Sscanf(figure, "%f TiB", &named); !errors.Is(err, node.ErrNoSpace) || math.Abs(named*(1<<40)-lacking) > 2.5*float64(s.limit) {
		t.Fatalf("%v, and %.1f TiB are missing", err, lacking/(1<<40))
	}
	s.wantWrites()
	s.remove(0.4)
	s.rest()
	if err := s.drain(s.disks[0]); err != nil {
		t.Fatal(err)
	}
}

func TestDrainPausesWhileItWouldBeRefused(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) *simStore{
		"copies": func(t *testing.T) *simStore { return newStoreOfCopies(t, 192, equal(6, 8)) },
		"shards": func(t *testing.T) *simStore { thin.Omit(t); return newSimStore(t, 2, 96, equal(6, 8)) },
	} {
		t.Run(name, func(t *testing.T) {
			s := start(t)
			s.fillTo(s.usable() * 68 / 100)
			s.delayCommands()
			if err := s.beginDrain(s.disks[0]); err != nil {
				t.Fatal(err)
			}
			s.Pass(s.Cfg.Pulse)
			s.stop(s.disks[1]) // these volumes are so large that the moves during a silence would fill the disks
			s.rest()
			if why := s.workOf(wire.WorkDrain).Stuck; !strings.Contains(why, "paused") || !strings.Contains(why, "Add a disk") {
				t.Errorf("status says %q\n%s", why, s)
			}
			s.wantWrites()
			s.replace(s.disks[1])
			if s.wantWhole(); len(s.disks[0].copies)+len(s.disks[0].shards) > 0 || s.workOf(wire.WorkDrain).Stuck != "" {
				t.Errorf("the drain has not ended: %s\n%s", s.workOf(wire.WorkDrain).Stuck, s)
			}
		})
	}
}

func TestBalanceHasOneGoal(t *testing.T) {
	thin.Omit(t)
	t.Parallel()
	s := newSimStore(t, 2, 112, []int64{4, 8, 8, 8, 12, 16})
	s.fillTo(s.usable() * 7 / 10)
	s.addDisk("m0", 16*terabyte)
	var shown uint64
	s.run(func() {
		shown = max(shown, s.workOf(wire.WorkBalance).LeftBytes)
		if copies, shards := s.leader.Redundancy.CopyMoves(), s.leader.Redundancy.ShardMoves(); len(copies)+len(shards) > 0 {
			t.Errorf("an operator is to make moves beside the masters: %v %v", copies, shards)
		}
	})
	if left := s.workOf(wire.WorkBalance).LeftBytes; shown == 0 || left > 0 || len(s.disks[6].shards) == 0 {
		t.Errorf("status has shown %d bytes, and shows %d\n%s", shown, left, s)
	}
	s.takeArrivals()
	s.NextTerm()
	s.lead()
	if s.Pass(20 * s.Cfg.Pulse); len(s.takeArrivals()) > 0 {
		t.Errorf("the next leader moves shards again\n%s", s)
	}
}

func TestDrainOfAMachineMovesEachPieceOnce(t *testing.T) {
	thin.Omit(t)
	t.Parallel()
	four := equal(4, 8)
	s := newSimStore(t, 1, 320, four, four, four, four, four)
	s.fillTo(s.usable() / 4)
	held := map[uint32]int{}
	for _, d := range s.disks[:4] {
		for id := range d.copies {
			held[id]++
		}
		for _, shard := range d.shards {
			held[shard.ID]++
		}
	}
	s.takeArrivals()
	if err := s.beginDrain(s.disks[:4]...); err != nil {
		t.Fatal(err)
	}
	left := func(d *simDisk) bool { return len(d.copies)+len(d.shards) > 0 }
	for i := 0; i < 200 && slices.ContainsFunc(s.disks[:4], left); i++ {
		s.Pass(s.Cfg.Pulse)
	}
	if got := s.takeArrivals(); slices.ContainsFunc(s.disks[:4], left) || !maps.Equal(got, held) {
		t.Errorf("the machine had the pieces\n%v, and these were written:\n%v\n%s", held, got, s)
	}
	s.wantWhole()
}

func TestDecisionsFollowTheChanges(t *testing.T) {
	thin.Omit(t)
	t.Parallel()
	s := newSimStore(t, 2, 800, equal(8, 8))
	for _, shards := range []int{70, 145, 295} {
		for len(s.disks[0].shards) < shards {
			s.fillTo(s.data + int64(shards-len(s.disks[0].shards))*s.limit)
		}
		lost, before := len(s.disks[0].shards), s.leader.Redundancy.Summary().Decisions
		s.replace(s.disks[0])
		s.wantWhole()
		decisions := s.leader.Redundancy.Summary().Decisions - before
		if t.Logf("%d shards: %d decisions", lost, decisions); decisions > 25*lost {
			t.Errorf("that is %d for each shard", decisions/lost)
		}
	}
}
