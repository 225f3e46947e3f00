package term

import (
	"slices"
	"sync"

	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// census remembers the records from which the topology has its machines.
type census struct {
	mu   sync.Mutex
	view *state.View // nil while no server names a machine
}

// SyncMachines gives the topology the machines on record. A machine whose servers are all being drained does not count, so an operator
// can give up a machine.
func (t *Term) SyncMachines() {
	c := &t.census
	c.mu.Lock()
	defer c.mu.Unlock()
	view := t.Machine.View()
	switch {
	case !view.NamesMachines():
		if c.view != nil {
			c.view = nil
			t.Tree.SetMachines(nil)
		}
		return
	case c.view != nil && view.SameServers(c.view) && slices.Equal(view.Draining(), c.view.Draining()):
		return
	}
	var servers []topology.Location
	atLeast := 0
	for s := range view.Servers() {
		if _, draining := slices.BinarySearch(view.Draining(), s.ID); node.HasReported(s) && !draining && node.LossIn(s) != node.Emptied {
			servers, atLeast = append(servers, t.LocationOf(s)), max(atLeast, int(s.Machines))
		}
	}
	c.view = view
	t.Tree.SetMachines(topology.CountMachines(servers, atLeast))
}
