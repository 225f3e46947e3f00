package httpapi

import (
	"fmt"
	"testing"

	"weed/master/state"
)

func TestKeyHistoryKnowsItsLimits(t *testing.T) {
	var h keyHistory
	now := &state.S3Keys{Revision: 5}
	current := func() *state.S3Keys { return now }
	_, first, _, _ := h.since(current, 0)
	for i := range maxKeyChanges + 1 {
		now = &state.S3Keys{Revision: now.Revision + 1, Keys: append(now.Keys, &state.S3Key{AccessKey: fmt.Sprintf("%05d", i)})}
		h.since(current, now.Revision)
	}
	for revision, want := range map[uint64]int{5: -1, 6: maxKeyChanges, now.Revision - 1: 1, now.Revision: 0, now.Revision + 1: -1} {
		if _, name, changed, complete := h.since(current, revision); name != first || complete != (want >= 0) || len(changed) != max(want, 0) {
			t.Errorf("%d changes since revision %d, want %d; complete: %t", len(changed), revision, want, complete)
		}
	}
	now = &state.S3Keys{Revision: now.Revision}
	if _, name, _, _ := h.since(current, now.Revision); name == first {
		t.Error("other records with the same revision continue the history")
	}
}
