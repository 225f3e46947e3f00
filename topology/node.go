package topology

import (
	"maps"
	"math"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
)

// area holds the sums over the servers of a rack, of a data center, of everything.
type area struct {
	max, free int // slots
	copies    int
	openNodes int // servers with a free slot
}

type dataCenter struct {
	area
	name      string
	racks     map[string]*rack
	openRacks int // racks with a free slot
}

type rack struct {
	area
	name   string
	center *dataCenter
	nodes  map[string]*node // by name
	open   []*node          // those with free slots, in the order of their ranks
}

// node is one volume server in one incarnation.
type node struct {
	at   *Location
	rack *rack // nil once the server has left the tree

	incarnation uint64
	sequence    uint64 // of the last heartbeat taken in
	seen        time.Time
	heard       bool // false while it is only assumed to be there
	hailed      bool // it has said that it is there, and has yet to report
	reborn      bool // the last heartbeat was the first of its life

	appendedBytes uint64 // see Appended

	round    uint32 // counts the full heartbeats
	max      int    // slots
	blocked  int    // slots without a volume that can't get one, as there is no room on the disk
	reserved int    // slots promised to volumes that are being created
	counted  area   // what the sums above hold of this server
	rank     rank   // in rack.open
	volumes  map[blob.VolumeID]*replica
	strays   map[blob.VolumeID]*stray // they take slots too; nil while there are none
	columns  map[blob.VolumeID]*column
	// settled holds the copies made by our own orders and not yet seen in a heartbeat: a full heartbeat
	// that was sent before the order must not take them out again. nil while there are none.
	settled map[blob.VolumeID]time.Time
	// outdated holds at least the copies that know another epoch than their volume is in.
	outdated map[blob.VolumeID]struct{}
	draining bool // nothing new is put here
	codes    bool // it can hold shards and coded copies
	stripes  bool // it can hold columns
	shunned  bool // no volume is made here for now
	skipped  bool // by the ReserveWithout that holds the lock
	disks    []wire.Disk
}

// used returns the slots that are taken.
func (n *node) used() int { return len(n.volumes) + len(n.strays) + len(n.columns) }

// free returns the slots that a new volume may take; it is placed on nothing that is only assumed.
func (n *node) free() int {
	if !n.heard || n.draining || n.shunned || n.skipped {
		return 0
	}
	return max(0, n.max-n.used()-n.blocked-n.reserved)
}

// spare returns how large a copy may be that the server takes, on one of its disks. What it does not tell is no bound.
func (n *node) spare() uint64 {
	if len(n.disks) == 0 {
		return math.MaxUint64
	}
	most := uint64(0)
	for i := range n.disks {
		most = max(most, n.disks[i].SpareBytes)
	}
	return most
}

// recount brings the sums above a server up to date.
func (t *Tree) recount(n *node) {
	if n.rack == nil {
		return
	}
	now := area{max: n.max, free: n.free(), copies: n.used()}
	if now.free > 0 {
		now.openNodes = 1
	}
	t.shift(n, now)
}

// shift replaces what the sums hold of a server.
func (t *Tree) shift(n *node, now area) {
	if now == n.counted {
		return
	}
	r := n.rack
	wasOpen := r.openNodes > 0
	for _, sum := range []*area{&r.area, &r.center.area, &t.area} {
		sum.max += now.max - n.counted.max
		sum.free += now.free - n.counted.free
		sum.copies += now.copies - n.counted.copies
		sum.openNodes += now.openNodes - n.counted.openNodes
	}
	n.counted = now
	t.rankNode(n, now.free)
	if isOpen := r.openNodes > 0; isOpen && !wasOpen {
		r.center.openRacks++
	} else if wasOpen && !isOpen {
		r.center.openRacks--
	}
}

// attach puts a new server into the tree. One that was at its address before is away.
func (t *Tree) attach(now time.Time, at *Location) *node {
	if before := t.addresses[at.URL]; before != nil {
		t.lose(now, before, false)
	}
	center := t.dataCenters[at.DataCenter]
	if center == nil {
		center = &dataCenter{name: at.DataCenter, racks: map[string]*rack{}}
		t.dataCenters[at.DataCenter] = center
	}
	r := center.racks[at.Rack]
	if r == nil {
		r = &rack{name: at.Rack, center: center, nodes: map[string]*node{}}
		center.racks[at.Rack] = r
	}
	n := &node{at: at, rack: r, volumes: map[blob.VolumeID]*replica{}, columns: map[blob.VolumeID]*column{}, draining: t.draining[at.Name]}
	r.nodes[at.Name] = n
	t.nodes[at.Name] = n
	if at.URL != "" {
		t.addresses[at.URL] = n
	}
	t.publics[at.PublicURL] = append(t.publics[at.PublicURL], n)
	if at.Machine != "" {
		t.onMachine[at.Machine] = append(t.onMachine[at.Machine], n)
	}
	t.present.Store(at.Name, at)
	delete(t.absent, at.Name)
	return n
}

// detach takes a server and all its copies out of the tree, and the rack and data center that it leaves
// empty.
func (t *Tree) detach(n *node) {
	for id := range n.strays {
		t.dropStray(n, id)
	}
	for _, id := range slices.Sorted(maps.Keys(n.volumes)) { // the order decides which volumes become active instead
		t.dropReplica(n.volumes[id])
	}
	for _, c := range n.columns {
		t.dropColumn(c)
	}
	t.shift(n, area{})
	r := n.rack
	delete(r.nodes, n.at.Name)
	if len(r.nodes) == 0 {
		delete(r.center.racks, r.name)
	}
	if len(r.center.racks) == 0 {
		delete(t.dataCenters, r.center.name)
	}
	delete(t.nodes, n.at.Name)
	delete(t.addresses, n.at.URL)
	n.unlist(t.publics, n.at.PublicURL)
	n.unlist(t.onMachine, n.at.Machine)
	t.present.Delete(n.at.Name)
	n.rack = nil
}

// unlist takes a server out of an index.
func (n *node) unlist(index map[string][]*node, key string) {
	if index[key] = slices.DeleteFunc(index[key], func(other *node) bool { return other == n }); len(index[key]) == 0 {
		delete(index, key)
	}
}

// Sharing returns another server to which clients are sent by an address of the one at a location, nil if there is none.
func (t *Tree) Sharing(at *Location) *Location {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, n := range slices.Concat(t.publics[at.PublicURL], t.publics[at.URL], []*node{t.addresses[at.PublicURL]}) {
		if n != nil && n.at.URL != at.URL {
			return n.at
		}
	}
	return nil
}

// Expire takes out the servers that have been silent for three pulses and returns where they were.
func (t *Tree) Expire(now time.Time) []*Location {
	t.mu.Lock()
	defer t.mu.Unlock()
	var gone []*Location
	for _, n := range t.nodes {
		if now.Sub(n.seen) >= expiryPulses*t.cfg.Pulse {
			gone = append(gone, n.at)
			t.lose(now, n, false)
		}
	}
	return gone
}

// checkPreference returns an error for a preference that names a place that is not here.
func (t *Tree) checkPreference(p Preference) error {
	if p.DataCenter != "" && t.dataCenters[p.DataCenter] == nil {
		return ErrUnknownDataCenter
	}
	if p.Rack != "" && !hasRack(t.dataCenters, p.DataCenter, p.Rack) {
		return ErrUnknownRack
	}
	if p.DataNode != "" {
		n := t.addresses[p.DataNode]
		if n == nil || !p.admits(n.at) {
			return ErrUnknownNode
		}
	}
	return nil
}

func hasRack(centers map[string]*dataCenter, dc, name string) bool {
	if dc != "" {
		return centers[dc].racks[name] != nil
	}
	for _, c := range centers {
		if c.racks[name] != nil {
			return true
		}
	}
	return false
}

// admits reports whether a server is where the preference wants it.
func (p Preference) admits(at *Location) bool {
	return (p.DataCenter == "" || p.DataCenter == at.DataCenter) &&
		(p.Rack == "" || p.Rack == at.Rack) &&
		(p.DataNode == "" || p.DataNode == at.URL)
}
