package erasure

import (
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
		for range 5 { // the plan, three shards and the proof
			steps := decide(f).steps
			if len(steps) != 1 || steps[0].action != send || steps[0].order.Class != want {
				t.Fatalf("hurry %t: %+v", hurry, steps)
			}
			f.memory.note(&steps[0], nil)
		}
	}
}
