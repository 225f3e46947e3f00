package topology

import (
	"maps"
	"slices"

	"weed/internal/blob"
)

// noteOutdated remembers the copies of a volume that do not know its epoch.
func (t *Tree) noteOutdated(v *volume) {
	for _, r := range v.copies {
		if r.node.heard {
			r.node.noteOutdated(v, r.epoch)
		}
	}
	for _, s := range t.strays[v.id] {
		s.node.noteOutdated(v, s.info.CopyEpoch)
	}
}

// noteOutdated remembers a copy of a server if the epoch that it knows is not its volume's.
func (n *node) noteOutdated(v *volume, epoch uint64) {
	if v.epoch == 0 || epoch == v.epoch {
		return
	}
	if n.outdated == nil {
		n.outdated = map[blob.VolumeID]struct{}{}
	}
	n.outdated[v.id] = struct{}{}
}

// Outdated returns the volumes of which a server has reported copies that know an older epoch than that of the
// volume's Group, in order and at most limit; asked again it returns the same ones until the server reports them
// otherwise. Copies that contradict the volume are left out.
func (t *Tree) Outdated(server string, limit int) []blob.VolumeID {
	if !t.hasOutdated(server) {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	n := t.nodes[server]
	if n == nil {
		return nil
	}
	var ids []blob.VolumeID
	for id := range n.outdated {
		if n.isOutdated(t.volumes[id]) {
			ids = append(ids, id)
		} else {
			delete(n.outdated, id)
		}
	}
	slices.Sort(ids)
	return ids[:min(len(ids), limit)]
}

// hasOutdated is asked with each heartbeat, and nearly always false.
func (t *Tree) hasOutdated(server string) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	n := t.nodes[server]
	return n != nil && len(n.outdated) > 0
}

func (n *node) isOutdated(v *volume) bool {
	if v == nil {
		return false
	}
	if r := n.volumes[v.id]; r != nil {
		return r.epoch < v.epoch
	}
	s := n.strays[v.id]
	if s == nil {
		return false
	}
	key, err := KeyOf(&s.info)
	return err == nil && sameVolume(v.layout.key, key, v.anyPlacement) && s.info.CopyEpoch < v.epoch
}

// Syncing reports whether a volume of a layout, with a copy at a preferred place, lacks nothing to take blobs but
// that its copies are known to be in sync.
func (t *Tree) Syncing(key LayoutKey, pref Preference) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	l := t.layouts[key]
	if l == nil {
		return false
	}
	for v := range l.syncing {
		if slices.ContainsFunc(v.copies, func(r *replica) bool { return pref.admits(r.node.at) }) {
			return true
		}
	}
	return false
}

func (v *volume) syncing(limitBytes uint64) bool {
	if v.writable || !v.open || v.sealed || v.ending || v.withheld || len(v.copies) < max(len(v.members), v.layout.key.Placement.Copies()) {
		return false
	}
	return !slices.ContainsFunc(v.copies, func(r *replica) bool {
		return r.readOnly || r.sizeBytes >= limitBytes || r.node.draining
	})
}

// Drain says whether a server is to be emptied: no volume is placed on it, and none that has a copy there is
// picked. It holds whether the server is here, comes back, or is not known at all.
func (t *Tree) Drain(server string, draining bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if draining {
		t.draining[server] = true
	} else {
		delete(t.draining, server)
	}
	n := t.nodes[server]
	if n == nil || n.draining == draining {
		return
	}
	n.draining = draining
	for _, id := range slices.Sorted(maps.Keys(n.volumes)) { // the order decides which volumes become active
		t.settleState(n.volumes[id].volume)
	}
	t.recount(n)
}

// Draining reports whether a server is being emptied.
func (t *Tree) Draining(server string) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.draining[server]
}
