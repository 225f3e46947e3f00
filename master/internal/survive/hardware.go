package survive

import (
	"cmp"
	"errors"
	"fmt"

	"weed/master/internal/node"
	"weed/topology"
)

// hardware is what a cluster has to survive losses with.
type hardware struct {
	machines int  // with volume servers, also those that are down
	disks    int  // volume servers that are up
	masters  int  // that vote
	hasSeats bool // the masters belong to weed server -disks
}

func (c *Controller) survey() (h hardware) {
	t, machines := c.term, map[string]bool{}
	for s := range t.Machine.View().Servers() {
		if node.LossIn(s) != node.Emptied {
			machines[cmp.Or(s.Machine, string(s.ID))] = true
		}
	}
	if h.machines = len(machines); t.Tree.Machines() != nil { // it also counts the peers that have not reported yet
		h.machines = max(h.machines, t.Tree.Machines().All())
	}
	t.Tree.WalkServers(func(s topology.ServerStatus) {
		if s.Heard && !t.Tree.Draining(s.Name) && (len(s.Disks) == 0 || len(topology.BrokenDisks(s.Disks)) < len(s.Disks)) {
			h.disks++
		}
	})
	for _, m := range t.Store.Members() {
		if h.hasSeats = h.hasSeats || m.Machine != ""; !m.NeverVotes {
			h.masters++
		}
	}
	return h
}

// unit returns what the losses count.
func (h hardware) unit() string {
	if h.machines > 1 {
		return "machine"
	}
	return "disk"
}

// check returns why the hardware can't survive so many losses, or nil. A majority of the masters must be left, and so must enough disks
// for all copies of a new blob.
func (h hardware) check(losses int) error {
	switch need := 2*losses + 1; {
	case h.machines > 1 && h.machines < need:
		return fmt.Errorf("a cluster counts machines, and needs %d to survive the loss of %d, because a majority must be left. It has %d", need, losses, h.machines)
	case h.machines > 1 && h.masters < need:
		return fmt.Errorf("the cluster needs %d masters to survive the loss of %d machines, and has %d: name %d machines in -peers", need, losses, h.masters, need)
	case h.machines <= 1 && !h.hasSeats:
		return errors.New("one machine survives the loss of a disk only with weed server -disks")
	case h.disks < need:
		return fmt.Errorf("the loss of %d of its %ss leaves enough for the metadata and for new blobs only if the store has %d, and %d are in service", losses, h.unit(), need, h.disks)
	}
	return nil
}
