package console

import (
	"cmp"
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
)

// replicationField asks for the new replication of existing volumes.
var replicationField = field{Name: "-replication", Label: "Replication, such as 001 for two copies or 000 for one"}

// showCopies says on the overview how much data has one copy although new data gets more, and offers to change that.
func (v *clusterVisit) showCopies(o *wire.Overview) {
	if o.Changing > 0 {
		v.Findings = append(v.Findings, finding{Level: warning, What: "The replication of " + several(o.Changing, "volume") + " is being changed.",
			Then: sentence(cmp.Or(o.ChangeStuck, "all data is served meanwhile"))})
	}
	if p, err := blob.ParsePlacement(o.DefaultReplication); err == nil && p.Copies() > 1 && o.OneCopy.Blobs > 0 {
		v.Findings = append(v.Findings, finding{Level: warning,
			What: fmt.Sprintf("%s in %s still has one copy.", size(o.OneCopy.Bytes).Text, several(o.OneCopy.Volumes, "volume")),
			Then: fmt.Sprintf("New data gets %d copies. Data with one copy is lost with its disk. Use the action “%s” below.",
				p.Copies(), actions["addCopies"].title)})
		v.offer("addCopies", "-replication", o.DefaultReplication)
	}
	if slices.ContainsFunc(o.Troubles, func(t wire.Trouble) bool { return t.Outlook != "" }) {
		v.offer("replicateAll")
	}
}
