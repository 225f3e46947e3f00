package registry

import (
	"fmt"
	"testing"
	"time"
)

func TestReportSlots(t *testing.T) {
	var reportSlots reportSlots
	now := time.Unix(1_700_000_000, 0)
	if !reportSlots.begin("large", 3*maxReported, now) {
		t.Fatal("a server that has more than all others may have has no turn")
	}
	if reportSlots.begin("next", 100, now) {
		t.Error("there is a turn beside the large one")
	}
	reportSlots.end("large")
	begun := 0
	for i := range 1000 {
		if reportSlots.begin(fmt.Sprint(i), 100, now) {
			begun++
		}
	}
	if begun != maxReported/100 {
		t.Errorf("%d servers have a turn", begun)
	}
	if reportSlots.begin("late", 100, now.Add(slotTime)) || !reportSlots.begin("late", 100, now.Add(slotTime+1)) {
		t.Error("turns that nobody takes do not end when they should")
	}
	reportSlots.end("late")
	reportSlots.end("late")
	if reportSlots.copies != 0 || len(reportSlots.open) != 0 {
		t.Errorf("%d copies are left in %v", reportSlots.copies, reportSlots.open)
	}
}
