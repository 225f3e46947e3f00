package plan

import (
	"slices"
	"strings"
	"testing"

	"weed/internal/cluster/space"
	"weed/master/state"
)

func TestEncodingInAHurryNamesItsClass(t *testing.T) {
	for hurry, want := range map[bool]string{false: "", true: "urgent"} {
		f := factsOf("a1 a1 a1", "001", "auto")
		f.Tight, f.Volume.Erasure = hurry, &state.Erasure{Sealed: true}
		for i := range f.Members {
			f.Members[i].CompactFloor = int64(f.Members[i].SizeBytes)
		}
		for range 3 { // the plan, the shards and the proof
			steps := decideCode(f).Steps
			if len(steps) != 1 || steps[0].Action != Send || steps[0].Order.Class != want {
				t.Fatalf("hurry %t: %+v", hurry, steps)
			}
			f.Memory.Note(&steps[0], nil)
		}
	}
}

func TestEncodingWaitsForAnOlderServer(t *testing.T) {
	f := factsOf("a1 a1 a1", "001", "auto")
	f.Volume.Erasure, f.Servers[2].Outdated = &state.Erasure{Sealed: true}, true
	if o := decideCode(f); len(o.Steps) > 0 || o.Wait != ForOperator || !strings.Contains(o.Waits, f.Servers[2].Address+" runs 0.5.0") {
		t.Errorf("%+v", o)
	}
}

func TestGarbageIsKeptUntilACompactionFails(t *testing.T) {
	f := factsOf("a1 a1 a1", "001", "auto")
	f.Volume.Erasure, f.GarbageThreshold, f.Members[0].SizeBytes = &state.Erasure{Sealed: true}, 0.3, 1e9
	for _, want := range []int64{1e8, 0} {
		steps := decideCode(f).Steps
		if len(steps) != 1 || steps[0].Action != Compact || steps[0].KeepBytes != want {
			t.Fatalf("%+v, want a compaction that keeps %d bytes", steps, want)
		}
		f.Memory.Note(&steps[0], errSim)
	}
}

func TestGarbageIsKeptWithoutSpaceForACopy(t *testing.T) {
	f := factsOf("a1 a1 a1", "001", "auto")
	f.Volume.Erasure, f.Servers[0].Free = &state.Erasure{Sealed: true}, space.Free{Spare: -1, Work: 600 << 10, Volume: 1 << 20}
	f.Members[0].DeletedByteCount, f.Members[1].DeletedByteCount = 1<<18, 1<<18
	if steps := decideCode(f).Steps; len(steps) != 1 || steps[0].KeepBytes != 1<<20 || steps[0].Claims != nil {
		t.Errorf("%+v", steps)
	}
}

// A narrower scheme would take more space for ever, so a volume first waits for the space that other volumes have reserved.
func TestEncodingWaitsForReservedSpace(t *testing.T) {
	f := factsOf("a1 a1 a1 a1", "001", "auto")
	var ledger space.Ledger
	ledger.Set(space.Coding, f.ID+1, space.Claims{"s3": {Takes: f.Servers[3].Free.Work}})
	f.Others = ledger.Beside(f.ID)
	if o := decideCode(f); len(o.Steps) > 0 || o.Wait != ForSpace {
		t.Errorf("%+v", o)
	}
	f.Impatient = true
	if code, err := f.choose(); err != nil || code.Scheme.String() != "2+1" || !slices.ContainsFunc(f.rule().Before(code.Scheme), f.request().HasServersFor) {
		t.Errorf("%s, %v", code.Scheme, err)
	}
}

func TestEncodingDoesNotFillADiskWithSnapshots(t *testing.T) {
	for server := range 3 { // two members, and a holder
		for volumes, waits := range map[int64]bool{3: true, 5: false} {
			f := factsOf("a1 a1 a1", "001", "auto")
			free := space.Free{Spare: volumes << 20, Work: 6 << 20, Volume: 1 << 20}
			free.Unfreed.Bytes = 1
			f.Volume.Erasure, f.Servers[server].Free = &state.Erasure{Sealed: true}, free
			if o := decideCode(f); (len(o.Steps) == 0) != waits || strings.Contains(o.Waits, "snapshots") != waits {
				t.Errorf("server %d has space for %d volumes: %+v", server, volumes, o)
			}
		}
	}
}

// The copy keeps that disk below its reserve, so no coded volume there could be vacuumed.
func TestShardReplacesACopyOnAFullDisk(t *testing.T) {
	for server, fits := range []bool{true, true, false} { // two members, and a holder
		f := factsOf("a1 a1 a1", "001", "auto")
		f.Servers[server].Free = space.Free{Spare: -900 << 10, Work: 600 << 10, Volume: 1 << 20}
		if o := Decide(f); (len(o.Steps) > 0) != fits || (len(o.Frees) > 0) != fits {
			t.Errorf("server %d is full: %+v", server, o)
		}
	}
}

func TestVacuumedVolumeUsesTheReserveAtOnce(t *testing.T) {
	f := factsOf("a1 a1 a1", "001", "auto")
	f.Volume.Erasure, f.Servers[2].Free = &state.Erasure{Sealed: true}, space.Free{Work: 600 << 10, Frees: 1 << 20, Volume: 1 << 20}
	if o := Decide(f); o.Wait != ForSpace || len(o.Frees) == 0 {
		t.Errorf("a first encoding does not wait: %+v", o)
	}
	f.Volume.Erasure.Code.Scheme = state.Scheme{Data: 2, Parity: 1}
	if o := Decide(f); len(o.Steps) == 0 {
		t.Errorf("the encoding after a vacuum waits: %+v", o)
	}
}
