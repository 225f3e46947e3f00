package httpapi

import (
	"testing"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/state"
)

func TestGarbageExcusesOnlyItsOwnDisk(t *testing.T) {
	u := usage{Overview: &wire.Overview{}, servers: map[state.ServerID]*wire.ServerOverview{"a": {Disks: make([]wire.Disk, 2)}},
		garbage: map[directory]uint64{}, chosen: map[directory]uint64{}}
	u.vacuums.Chosen, u.vacuums.Retried = map[blob.VolumeID]bool{1: true, 3: true}, map[blob.VolumeID]bool{3: true}
	u.addCopy("a", wire.VolumeInfo{ID: 3, Disk: 1, SizeBytes: 900, DeletedByteCount: 1}, nil, false)
	u.addCopy("a", wire.VolumeInfo{ID: 1, Disk: 1, SizeBytes: 900, DeletedByteCount: 700}, nil, false)
	u.addCopy("a", wire.VolumeInfo{ID: 2, Disk: 1, SizeBytes: 900, DeletedByteCount: 50}, nil, false)
	for paced, want := range map[bool]uint64{true: 751, false: 700} {
		if first, second := u.expectedOn(directory{"a", 0}, paced), u.expectedOn(directory{"a", 1}, paced); first != 0 || second != want {
			t.Errorf("paced is %t, and vacuums free %d and %d bytes", paced, first, second)
		}
	}
}
