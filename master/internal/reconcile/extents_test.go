package reconcile

import (
	"testing"

	"weed/internal/blob"
	"weed/topology"
)

// A set dissolves, and the masters crash before they have saved the lengths of the new volumes. Those lack the garbage of their columns,
// so the columns' lengths would make every copy wait for a longer copy.
func TestLengthOfAColumnDoesNotCountForItsVolume(t *testing.T) {
	replicated := topology.Group{Epoch: 3, Members: []string{"a:1", "b:1"}}
	replicated.Key.Placement = blob.PlacementFromByte(1)
	before, after := topology.New(topology.Config{}), topology.New(topology.Config{})
	const column, volume = 14, 20
	before.Bind(volume, replicated)
	before.Recall([]topology.Reached{{ID: column, Epoch: 2, Extent: topology.Extent{Length: 840}}, {ID: volume, Epoch: 2, Extent: topology.Extent{Length: 96}}})

	after.Bind(column, replicated)
	after.Bind(volume, replicated)
	after.Recall(reachedOf(wireExtents(before.Reached())))
	if a, b := after.CommittedLength(column), after.CommittedLength(volume); a != 0 || b != 96 {
		t.Errorf("the former column must have %d bytes, and the other volume %d; want 0 and 96", a, b)
	}
}
