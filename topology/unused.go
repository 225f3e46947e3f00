package topology

import (
	"cmp"
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
)

// A growth creates several volumes at once, and a layout that gets few blobs uses only one of them. This file chooses which unused
// volumes to delete when a new volume finds no slot.

// emptyLogBytes is the length of a log that has only its superblock.
const emptyLogBytes = 8

// neverWritten reports whether a copy has reported a log that never had a record.
func (r *replica) neverWritten() bool {
	return r.sizeBytes == emptyLogBytes && r.logLength <= emptyLogBytes && r.fileCount+r.deleteCount == 0
}

// noteUnused keeps t.unused up to date.
func (t *Tree) noteUnused(v *volume) {
	if len(v.copies) > 0 && v.copies[0].neverWritten() {
		t.unused[v.id] = v
	} else {
		delete(t.unused, v.id)
	}
}

// isReclaimable reports whether all copies of a volume are present, healthy and unused, and no other copy is known.
func (t *Tree) isReclaimable(v *volume) bool {
	if !v.open || v.sealed || v.older || v.anyPlacement || len(v.copies) != len(v.members) || len(t.strays[v.id]) > 0 {
		return false
	}
	return !slices.ContainsFunc(v.copies, func(r *replica) bool {
		// An expired copy is left from an attempt that did not finish.
		return !r.neverWritten() || !r.node.heard || !r.counts() || r.readOnly && r.readOnlyCauses != wire.ReadOnlyExpired
	})
}

// Reclaimable returns unused volumes whose deletion makes room for one new volume of a layout. It returns none if there is room
// already, or if deleting all of them would not help. Only volumes for which allowed returns true are considered. allowed runs
// under the tree's lock.
func (t *Tree) Reclaimable(key LayoutKey, pref Preference, allowed func(blob.VolumeID) bool) []blob.VolumeID {
	t.mu.Lock()
	defer t.mu.Unlock()
	place := func() []*node {
		if free, _ := t.freeAt(pref); free == 0 {
			return nil
		}
		p := placer{tree: t, pref: pref, placement: key.Placement, given: map[any]int{}}
		return p.place()
	}
	if t.checkPreference(pref) != nil || place() != nil {
		return nil
	}
	candidates := map[*node][]*volume{}
	for _, v := range t.reclaimableFor(key.Collection, allowed) {
		for _, r := range v.copies {
			candidates[r.node] = append(candidates[r.node], v)
		}
	}
	// Place the new volume as if all candidates were gone.
	shiftSlots := func(sign int) {
		for n, volumes := range candidates {
			n.reserved += sign * len(volumes)
			t.recount(n)
		}
	}
	shiftSlots(-1)
	servers := place()
	shiftSlots(+1)

	var chosen []blob.VolumeID
	for _, n := range servers {
		if n.free() == 0 && !slices.ContainsFunc(chosen, func(id blob.VolumeID) bool { return n.volumes[id] != nil }) {
			chosen = append(chosen, slices.MinFunc(candidates[n], byNeed).id)
		}
	}
	return chosen
}

// reclaimableFor returns the volumes that a write to a collection may displace. Each layout of another collection keeps a writable volume,
// so that the writers of one collection can't take the last volume of another.
func (t *Tree) reclaimableFor(collection string, allowed func(blob.VolumeID) bool) (all []*volume) {
	ofOthers := map[*layout][]*volume{}
	for id, v := range t.unused {
		switch {
		case !t.isReclaimable(v) || !allowed(id):
		case v.writable && v.layout.key.Collection != collection:
			ofOthers[v.layout] = append(ofOthers[v.layout], v)
		default:
			all = append(all, v)
		}
	}
	for l, volumes := range ofOthers {
		slices.SortFunc(volumes, byNeed)
		all = append(all, volumes[:min(len(volumes), l.writables-1)]...)
	}
	return all
}

// byNeed orders spare volumes before the active volumes of their layouts, and older volumes before newer ones.
func byNeed(a, b *volume) int {
	active := func(v *volume) int {
		if v.target != nil {
			return 1
		}
		return 0
	}
	return cmp.Or(cmp.Compare(active(a), active(b)), cmp.Compare(a.id, b.id))
}

// Withhold stops Pick from returning a volume, or allows it again.
func (t *Tree) Withhold(id blob.VolumeID, on bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if v := t.volumes[id]; v != nil {
		v.withheld = on
		t.settleState(v)
	}
}
