package topology

import (
	"fmt"
	"slices"
	"strings"

	"weed/internal/wire"
)

// BrokenDisks returns the disks that are read-only, have failed or are missing.
func BrokenDisks(disks []wire.Disk) (broken []wire.Disk) {
	for _, d := range disks {
		if d.IsBroken() {
			broken = append(broken, d)
		}
	}
	return broken
}

// DisksOf returns the disks that a server has reported. The caller must not change them.
func (t *Tree) DisksOf(server string) []wire.Disk {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if n := t.nodes[server]; n != nil {
		return n.disks
	}
	return nil
}

// takeDisks takes in the disks of a heartbeat. It returns the warnings that are new.
//
// A server whose only disk is not mounted finds an empty directory, and remembers nothing. Only the tree knows that a mount was there.
func (t *Tree) takeDisks(n *node, disks []wire.Disk) (warnings []string) {
	before := t.lastDisks[n.at.URL]
	for i := range disks {
		d := &disks[i]
		d.Warning = ""
		k := slices.IndexFunc(before, func(b wire.Disk) bool { return b.Dir == d.Dir })
		switch {
		case k < 0 || d.Mount == "":
		case !n.reborn:
			d.Warning = before[k].Warning
		case d.Volumes == 0 && before[k].Mount != d.Mount && strings.HasPrefix(before[k].Mount, strings.TrimSuffix(d.Mount, "/")+"/"):
			d.Warning = fmt.Sprintf("a disk was mounted at %s before, and new data now fills the file system of %s. If the disk is only not mounted, "+
				"run server.drain, stop the server, and mount it", before[k].Mount, d.Mount)
			warnings = append(warnings, d.Dir+": "+d.Warning)
		}
	}
	n.disks, t.lastDisks[n.at.URL] = disks, disks
	return warnings
}
