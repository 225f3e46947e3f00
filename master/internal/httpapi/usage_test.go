package httpapi

import (
	"testing"

	"weed/internal/wire"
	"weed/master/state"
)

func TestGarbageExcusesOnlyItsOwnDisk(t *testing.T) {
	u := usage{Overview: &wire.Overview{}, servers: map[state.ServerID]*wire.ServerOverview{"a": {Disks: make([]wire.Disk, 2)}}, garbage: map[directory]uint64{}}
	u.addCopy("a", wire.VolumeInfo{Disk: 1, SizeBytes: 900, DeletedByteCount: 700}, nil, false)
	if first, second := u.garbageOn(directory{"a", 0}), u.garbageOn(directory{"a", 1}); first != 0 || second != 700 {
		t.Errorf("the disks have %d and %d bytes of garbage", first, second)
	}
}
