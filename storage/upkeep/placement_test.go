package upkeep

import (
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

func TestPlacementOutlivesPowerCut(t *testing.T) {
	c, two := filled(t), blob.Placement{Servers: 1}
	must(t, c.Log().SetPlacement(two))
	after := open(t, c.disk.Image(vfs.LoseUnsynced, nil))
	if c.Status().Placement != two || after.Placement() != two {
		t.Errorf("placement %s, and %s after a power cut", c.Status().Placement, after.Placement())
	}
	after.wantFilled()
}

func TestPlacementSetDuringCompaction(t *testing.T) {
	c, two := filled(t), blob.Placement{Servers: 1}
	_, err := c.Compact(CompactOptions{Pace: func(int) error {
		if c.file(".cpd") == nil {
			t.Error("the compaction has not written its superblock yet")
		}
		return c.Log().SetPlacement(two)
	}})
	must(t, err)
	after := c.restarted()
	if after.Revision() != 1 || after.Placement() != two {
		t.Errorf("revision %d has the placement %s", after.Revision(), after.Placement())
	}
	after.wantFilled()
}
