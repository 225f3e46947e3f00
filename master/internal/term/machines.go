package term

import (
	"fmt"
	"slices"
	"sync"

	"weed/internal/blob"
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
		if _, draining := slices.BinarySearch(view.Draining(), s.ID); node.HasReported(s) && !draining {
			servers, atLeast = append(servers, t.LocationOf(s)), max(atLeast, int(s.Machines))
		}
	}
	c.view = view
	t.Tree.SetMachines(topology.CountMachines(servers, atLeast))
}

// MachineRule says what the rule for machines demands of a placement in a rack. It returns "" if any servers will do.
func (t *Term) MachineRule(p blob.Placement, dataCenter, rack string) string {
	machines := t.Tree.Machines()
	if share := machines.Share(p, dataCenter, rack); share <= int(p.Servers) {
		return fmt.Sprintf("%s/%s has %d machines, so one machine may hold only %d of the %d copies there", dataCenter, rack,
			machines.In(dataCenter, rack), share, p.Servers+1)
	}
	return ""
}

// MachineHint says what helps if no server can take a copy beside the others. It returns "" if those name no machine.
func (t *Term) MachineHint(p blob.Placement, others []topology.Location) string {
	i := slices.IndexFunc(others, func(at topology.Location) bool { return at.Machine != "" })
	if i < 0 || p.Servers == 0 {
		return ""
	}
	if rule := t.MachineRule(p, others[i].DataCenter, others[i].Rack); rule != "" {
		return rule + ". Start the other machines, or give them a disk with free slots"
	}
	return "each copy needs a disk of its own. Add or replace a disk of the machine " + others[i].Machine
}
