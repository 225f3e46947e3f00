package topology

import (
	"cmp"
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
)

// ServerStatus is one server as reports show it.
type ServerStatus struct {
	*Location
	Max, Free int               // slots
	Copies    int               // that it has, refused ones included
	Disks     []wire.Disk       // none if the server does not tell
	Volumes   []wire.VolumeInfo // by id, columns and refused copies included; valid until Walk's function returns
	Heard     bool              // it has reported, and is not only assumed
	Codes     bool              // it can hold shards and coded copies
	Columns   bool              // it can hold columns
}

func (n *node) status() ServerStatus {
	return ServerStatus{Location: n.at, Max: n.max, Free: n.free(), Copies: n.used(), Disks: n.disks,
		Heard: n.heard, Codes: n.codes, Columns: n.stripes}
}

// WalkServers is Walk without the Volumes, which are nearly all of its cost.
func (t *Tree) WalkServers(f func(ServerStatus)) {
	t.mu.RLock()
	all := make([]ServerStatus, 0, len(t.nodes))
	for _, n := range t.nodes {
		all = append(all, n.status())
	}
	t.mu.RUnlock()
	slices.SortFunc(all, func(a, b ServerStatus) int { return comparePlaces(a.Location, b.Location) })
	for _, s := range all {
		f(s)
	}
}

// Walk calls f for each server, ordered by data center, rack and URL. Servers change while it goes on: each
// is shown as it is at its turn, and f may take its time.
func (t *Tree) Walk(f func(ServerStatus)) {
	t.mu.RLock()
	nodes := make([]*node, 0, len(t.nodes))
	for _, n := range t.nodes {
		nodes = append(nodes, n)
	}
	t.mu.RUnlock()
	slices.SortFunc(nodes, func(a, b *node) int { return comparePlaces(a.at, b.at) })
	var infos []wire.VolumeInfo
	for _, n := range nodes {
		t.mu.RLock()
		if n.rack == nil {
			t.mu.RUnlock()
			continue
		}
		infos = infos[:0]
		for _, r := range n.volumes {
			infos = append(infos, r.info())
		}
		for _, s := range n.strays {
			infos = append(infos, s.info)
		}
		for _, c := range n.columns {
			infos = append(infos, c.info)
		}
		status := n.status()
		t.mu.RUnlock()
		slices.SortFunc(infos, func(a, b wire.VolumeInfo) int { return cmp.Compare(a.ID, b.ID) })
		status.Volumes = infos
		f(status)
	}
}

// comparePlaces orders servers as reports do.
func comparePlaces(a, b *Location) int {
	return cmp.Or(cmp.Compare(a.DataCenter, b.DataCenter), cmp.Compare(a.Rack, b.Rack), cmp.Compare(a.URL, b.URL))
}

// WalkSome is Walk for the copies of some volumes, in order of their ids, and for the servers that have any.
func (t *Tree) WalkSome(ids []blob.VolumeID, f func(ServerStatus)) {
	held := map[*node]*ServerStatus{}
	note := func(n *node, info wire.VolumeInfo) {
		s := held[n]
		if s == nil {
			s = new(n.status())
			held[n] = s
		}
		s.Volumes = append(s.Volumes, info)
	}
	for some := range slices.Chunk(ids, 256) { // others wait for the lock no longer than for one server of Walk
		t.mu.RLock()
		for _, id := range some {
			if v := t.volumes[id]; v != nil {
				for _, r := range v.copies {
					note(r.node, r.info())
				}
			}
			for _, c := range t.columns[id] {
				note(c.node, c.info)
			}
			for _, s := range t.strays[id] {
				note(s.node, s.info)
			}
		}
		t.mu.RUnlock()
	}
	for _, s := range slices.SortedFunc(maps.Values(held), func(a, b *ServerStatus) int { return comparePlaces(a.Location, b.Location) }) {
		f(*s)
	}
}

// StrayIDs returns the volumes from one id to another, both included, of which there are strays, in order.
func (t *Tree) StrayIDs(from, to blob.VolumeID) (ids []blob.VolumeID) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for id := range t.strays {
		if id >= from && id <= to {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// LayoutStatus is one layout as reports show it.
type LayoutStatus struct {
	Key       LayoutKey
	Writables []blob.VolumeID // in order
	Active    int             // how many of them are picked now
}

// Layouts returns all layouts, ordered by collection, placement and ttl.
func (t *Tree) Layouts() []LayoutStatus {
	t.mu.RLock()
	defer t.mu.RUnlock()
	byLayout := make(map[*layout]*LayoutStatus, len(t.layouts))
	all := make([]LayoutStatus, 0, len(t.layouts))
	for _, l := range t.layouts {
		all = append(all, LayoutStatus{Key: l.key, Writables: make([]blob.VolumeID, 0, l.writables)})
		byLayout[l] = &all[len(all)-1]
	}
	for l, status := range byLayout {
		for _, s := range l.slots {
			for _, v := range s.volumes {
				status.Writables = append(status.Writables, v.id)
			}
		}
		slices.Sort(status.Writables)
		status.Writables = slices.Compact(status.Writables)
		l.mu.Lock()
		if r := l.rings[place{}]; r != nil {
			status.Active = len(r.targets)
		}
		l.mu.Unlock()
	}
	slices.SortFunc(all, func(a, b LayoutStatus) int {
		return cmp.Or(cmp.Compare(a.Key.Collection, b.Key.Collection),
			cmp.Compare(a.Key.Placement.Byte(), b.Key.Placement.Byte()),
			cmp.Compare(a.Key.TTL.Duration(), b.Key.TTL.Duration()))
	})
	return all
}
