package erasure

import (
	"strings"
	"testing"

	"weed/internal/cluster/space"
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

func TestGarbageIsKeptWithoutSpaceForACopy(t *testing.T) {
	f := factsOf("a1 a1 a1", "001", "auto")
	f.volume.Erasure, f.servers[0].free = &state.Erasure{Sealed: true}, space.Free{Spare: -1, Work: 600 << 10, Volume: 1 << 20}
	f.members[0].DeletedByteCount, f.members[1].DeletedByteCount = 1<<18, 1<<18
	if steps := decide(f).steps; len(steps) != 1 || steps[0].keepBytes != 1<<20 || steps[0].claims != nil {
		t.Errorf("%+v", steps)
	}
}

// A narrower scheme would take more space for ever, so a volume first waits for the space that other volumes have reserved.
func TestEncodingWaitsForReservedSpace(t *testing.T) {
	f := factsOf("a1 a1 a1 a1", "001", "auto")
	var ledger space.Ledger
	ledger.Set(space.Coding, f.id+1, space.Claims{"s3": {Takes: f.servers[3].free.Work}})
	f.others = ledger.Beside(f.id)
	if o := decide(f); len(o.steps) > 0 || !o.cramped || o.unfit {
		t.Errorf("%+v", o)
	}
	f.impatient = true
	if code, err := f.choose(); err != nil || code.Scheme.String() != "2+1" || !f.isCramped(code.Scheme) {
		t.Errorf("%s, %v", code.Scheme, err)
	}
}
