package topology

import (
	"testing"

	"weed/internal/blob"
	"weed/internal/wire"
)

// What is older than before is told by the length of the log, and by the revision where another program compacted it.
func TestOlder(t *testing.T) {
	for name, c := range map[string]struct {
		before, after wire.VolumeInfo
		placement     string
		older         bool
	}{
		"the same":                    {wire.VolumeInfo{SizeBytes: 80}, wire.VolumeInfo{SizeBytes: 80}, "000", false},
		"shorter":                     {wire.VolumeInfo{SizeBytes: 80}, wire.VolumeInfo{SizeBytes: 72}, "000", true},
		"compacted":                   {wire.VolumeInfo{SizeBytes: 80, LogLength: 80}, wire.VolumeInfo{SizeBytes: 40, LogLength: 80, CompactRevision: 1, CompactFloor: 64}, "000", false},
		"compacted by another":        {wire.VolumeInfo{SizeBytes: 80}, wire.VolumeInfo{SizeBytes: 40, CompactRevision: 1}, "000", false},
		"from before that compaction": {wire.VolumeInfo{SizeBytes: 40, CompactRevision: 1}, wire.VolumeInfo{SizeBytes: 80}, "000", true},
		"the last of two members":     {wire.VolumeInfo{SizeBytes: 80}, wire.VolumeInfo{SizeBytes: 72}, "001", true},
	} {
		tree := New(Config{BoundOnly: true})
		tree.Bind(1, Group{Key: layoutKey("", c.placement), Epoch: 1, Members: []string{"a:1"}, Open: true})
		report := func(life uint64, reported wire.VolumeInfo) {
			like := info(1, "", c.placement)
			reported.ID, reported.Version, reported.ReplicaPlacement, reported.CopyEpoch, reported.InSync = 1, 3, like.ReplicaPlacement, 1, true
			if _, err := tree.Heartbeat(start, &wire.Heartbeat{URL: "a:1", Max: 7, Incarnation: life, Sequence: 1, Full: true, Volumes: []wire.VolumeInfo{reported}}); err != nil {
				t.Fatal(err)
			}
		}
		report(1, c.before)
		if tree.TroubleOf(1) == Older {
			t.Errorf("%s: older at first", name)
		}
		report(2, c.after)
		if got := tree.TroubleOf(1) == Older; got != c.older {
			t.Errorf("%s: older %v, want %v", name, got, c.older)
		}
		report(3, c.before)
		if c.older && c.placement == "000" && tree.TroubleOf(blob.VolumeID(1)) != Healthy || tree.TroubleOf(1) == Older && c.older {
			t.Errorf("%s: %v with the newer files", name, tree.TroubleOf(1))
		}
	}
}
