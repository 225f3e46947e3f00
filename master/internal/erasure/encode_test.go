package erasure

import (
	"strings"
	"testing"

	"weed/master/state"
)

func TestEncodingInAHurryNamesItsClass(t *testing.T) {
	for hurry, want := range map[bool]string{false: "", true: "urgent"} {
		f := factsOf("a1 a1 a1", "001", "auto")
		f.tight, f.volume.Erasure = hurry, &state.Erasure{Sealed: true}
		for i := range f.members {
			f.members[i].CompactFloor = int64(f.members[i].SizeBytes)
		}
		for range 3 { // the plan, the shards and the proof
			steps := decide(f).steps
			if len(steps) != 1 || steps[0].action != send || steps[0].order.Class != want {
				t.Fatalf("hurry %t: %+v", hurry, steps)
			}
			f.memory.note(&steps[0], nil)
		}
	}
}

func TestEncodingWaitsForAnOlderServer(t *testing.T) {
	f := factsOf("a1 a1 a1", "001", "auto")
	f.volume.Erasure, f.servers[2].outdated = &state.Erasure{Sealed: true}, true
	if o := decide(f); len(o.steps) > 0 || !o.unfit || !strings.Contains(o.waits, f.servers[2].address+" runs 0.5.0") {
		t.Errorf("%+v", o)
	}
}

func TestGarbageIsKeptUntilACompactionFails(t *testing.T) {
	f := factsOf("a1 a1 a1", "001", "auto")
	f.volume.Erasure, f.garbageThreshold, f.members[0].SizeBytes = &state.Erasure{Sealed: true}, 0.3, 1e9
	for _, want := range []int64{1e8, 0} {
		steps := decide(f).steps
		if len(steps) != 1 || steps[0].action != compact || steps[0].keepBytes != want {
			t.Fatalf("%+v, want a compaction that keeps %d bytes", steps, want)
		}
		f.memory.note(&steps[0], errSim)
	}
}

func TestTurnsFollowTheDisksAndTheirSpace(t *testing.T) {
	for spare, want := range map[uint64]int{1000: 5, 150: 3, 0: 2} {
		c := cluster{disks: 8, sizeLimitBytes: 100, servers: []*server{{presence: ready, spareBytes: spare}}}
		if got := c.mostTurns(); got != want {
			t.Errorf("with %d spare bytes: %d turns, want %d", spare, got, want)
		}
	}
}
