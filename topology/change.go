package topology

import (
	"slices"

	"weed/internal/blob"
)

// The placement of a volume can be changed. The record changes first, and then each copy.

// sameVolume reports whether two keys can belong to one volume.
func sameVolume(a, b LayoutKey, anyPlacement bool) bool {
	if anyPlacement {
		a.Placement = b.Placement
	}
	return a == b
}

func (r *replica) hasStalePlacement() bool {
	return r.node.heard && r.placement != r.volume.layout.key.Placement
}

// StalePlacements returns, by volume, the names of the members that report another placement than the volume has.
func (t *Tree) StalePlacements() map[blob.VolumeID][]string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	stale := map[blob.VolumeID][]string{}
	for id, v := range t.volumes {
		for _, r := range v.copies {
			if v.anyPlacement && r.hasStalePlacement() {
				stale[id] = append(stale[id], r.node.at.Name)
			}
		}
	}
	return stale
}

// Keep returns the most copies that can stay where they are under a placement. Among equal choices it prefers the first ones.
func Keep(p blob.Placement, copies []Location) (best []Location) {
	return (*Machines)(nil).Keep(p, copies)
}

// Keep is the function Keep under the rule for machines.
func (m *Machines) Keep(p blob.Placement, copies []Location) (best []Location) {
	var chosen []Location
	var racks []rackName
	var extend func(from int)
	extend = func(from int) {
		if len(chosen) > len(best) {
			best = slices.Clone(chosen)
		}
		for i := from; i < len(copies) && len(best) < min(p.Copies(), len(chosen)+len(copies)-i); i++ {
			if !m.Admits(p, chosen, &copies[i]) {
				continue
			}
			chosen, racks = append(chosen, copies[i]), append(racks, rackName{copies[i].DataCenter, copies[i].Rack})
			if fits(p, racks) {
				extend(i + 1)
			}
			chosen, racks = chosen[:len(chosen)-1], racks[:len(racks)-1]
		}
	}
	extend(0)
	return best
}
