package topology

import "slices"

// Activate looks among the volumes of a layout that are writable and not active for the one whose copies weigh least, and makes
// it active if that is less than below. Pick returns it from then on, too. It is for blobs that can't go where the others go.
func (t *Tree) Activate(key LayoutKey, pref Preference, below int, weigh func(copies []*Location) int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.layouts[key]
	if l == nil {
		return false
	}
	var best *volume
	for _, s := range l.slots {
		for _, v := range s.volumes {
			if v.target != nil || v == best {
				continue
			}
			at := v.appendLocations(nil)
			if !pref.IsZero() && !slices.ContainsFunc(at, pref.admits) {
				continue
			}
			if weight := weigh(at); weight < below || best != nil && weight == below && v.id < best.id {
				best, below = v, weight
			}
		}
	}
	if best == nil {
		return false
	}
	l.activate(best, t.cfg.Render)
	return true
}

// Shun says whether new volumes are to be placed on a server that is here. Those that it has are picked all the same.
func (t *Tree) Shun(server string, shunned bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if n := t.nodes[server]; n != nil {
		n.shunned = shunned
		t.recount(n)
	}
}
