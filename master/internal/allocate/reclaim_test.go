package allocate

import (
	"testing"
	"time"

	"weed/internal/blob"
)

// An assign and a reclaim can choose the same volume at the same time. Exactly one of them may go on.
func TestAssignAndReclaimExcludeEachOther(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	a := assignments{termStart: now, volumes: map[blob.VolumeID]assignment{}}
	a.noteCreated(1)
	a.noteCreated(2)
	if !a.note(1, now) || a.block(1, now) {
		t.Error("a volume is reclaimed after it got a file ID")
	}
	if !a.block(2, now) || a.note(2, now) {
		t.Error("a volume gets a file ID while it is reclaimed")
	}
	deleted := func(blob.VolumeID) bool { return false }
	if a.prune(now, deleted); a.note(2, now) {
		t.Error("a volume gets a file ID just after its deletion")
	}
	if a.prune(now.Add(assignmentLifetime), deleted); len(a.volumes) > 0 {
		t.Errorf("entries of deleted volumes remain: %v", a.volumes)
	}
}
