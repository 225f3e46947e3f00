package registry

import (
	"fmt"
	"testing"
	"time"
)

func TestTurns(t *testing.T) {
	var turns turns
	now := time.Unix(1_700_000_000, 0)
	if !turns.begin("large", 3*maxTold, now) {
		t.Fatal("a server that has more than all others may have has no turn")
	}
	if turns.begin("next", 100, now) {
		t.Error("there is a turn beside the large one")
	}
	turns.end("large")
	begun := 0
	for i := range 1000 {
		if turns.begin(fmt.Sprint(i), 100, now) {
			begun++
		}
	}
	if begun != maxTold/100 {
		t.Errorf("%d servers have a turn", begun)
	}
	if turns.begin("late", 100, now.Add(turnTime)) || !turns.begin("late", 100, now.Add(turnTime+1)) {
		t.Error("turns that nobody takes do not end when they should")
	}
	turns.end("late")
	turns.end("late")
	if turns.copies != 0 || len(turns.open) != 0 {
		t.Errorf("%d copies are left in %v", turns.copies, turns.open)
	}
}
