package topology

import (
	"slices"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
)

func TestWastefulNamesOnlyWhatMayNeedAVacuum(t *testing.T) {
	tree := New(Config{GarbageShare: 0.3})
	sequence := uint64(0)
	report := func(server string, short uint64, volumes []wire.VolumeInfo, want ...blob.VolumeID) {
		t.Helper()
		sequence++
		_, err := tree.Heartbeat(time.Unix(1, 0), &wire.Heartbeat{URL: server, Max: 9, Full: true, Sequence: sequence, Volumes: volumes,
			Disks: []wire.Disk{{ShortBytes: short}}})
		if got := tree.Wasteful(); err != nil || !slices.Equal(got, want) {
			t.Errorf("report %d: %v (%v), want %v", sequence, got, err, want)
		}
	}
	held := []wire.VolumeInfo{{ID: 1, SizeBytes: 100}, {ID: 2, SizeBytes: 100, DeletedByteCount: 29}, {ID: 3, SizeBytes: 100, DeletedByteCount: 30}}
	report("a:1", 0, held, 3)
	report("a:1", 1, held, 2, 3)
	report("a:1", 0, held[:2])
	report("b:1", 0, []wire.VolumeInfo{{ID: 1, SizeBytes: 100, CompactRevision: 1, CompactFloor: 100}}, 1)
	report("b:1", 0, nil)
}
