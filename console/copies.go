package console

import (
	"slices"

	"weed/internal/cluster/problems"
	"weed/internal/wire"
)

// replicationField asks for the new replication of existing volumes.
var replicationField = field{Name: "-replication", Label: "Replication, such as 001 for two copies or 000 for one"}

// offerCopies offers the actions that add the copies which the overview says are missing.
func (v *clusterVisit) offerCopies(o *wire.Overview) {
	if problems.HasSingleCopies(o) {
		v.offer("addCopies", "-replication", o.DefaultReplication)
	}
	if !problems.IsRepairing(o) && slices.ContainsFunc(o.Troubles, func(t wire.Trouble) bool { return t.Outlook != "" }) {
		v.offer("replicateAll")
	}
}
