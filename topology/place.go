package topology

import (
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
)

// GrowthCount returns how many volumes growth creates at once for a number of copies: 7, 6, 3 for 1, 2, 3
// copies and 1 for more.
func GrowthCount(copies int) int {
	switch copies {
	case 1:
		return 7
	case 2:
		return 6
	case 3:
		return 3
	}
	return 1
}

// growth returns how many volumes are made at once, of so many copies, while so many servers have free slots: GrowthCount
// where that is a quarter of the slots at most. Where there are fewer, many small collections are to find room too, and more
// than one volume on each server would only be spares: then it is an eighth, or one for each server, so that all disks take
// part in the writes.
func growth(copies, free, open int) int {
	count := GrowthCount(copies)
	if count*copies <= free/4 {
		return count
	}
	return max(1, min(count, max(free/8, min(open, free/4))/copies))
}

// growthForDisks is growth where each disk is a server. It gives each disk two copies or a little less. With one copy, a disk would idle
// between two batches. Each further copy makes the batches smaller, and one disk with more copies than the others would hold them all up.
func growthForDisks(copies, free, disks int) int {
	const mostVolumes = 32
	return min(2*disks/copies, free/8/copies, mostVolumes)
}

// Reservation is a place for one new volume: a slot on each of Servers is kept for it until Settle or
// Release.
type Reservation struct {
	Key     LayoutKey
	Servers []*Location // as many as the placement has copies
	nodes   []*node     // nil once settled or released
}

// Reserve chooses places for new volumes of a layout and keeps the slots. The first copy goes to the
// preferred place; among the servers that fit, those with more free slots get more.
//
// With count 0 it plans as growth does: GrowthCount volumes, but only as many as leave slots for other layouts; see
// growth. It returns at least one reservation, maybe fewer than count, or one of ErrNoFreeSlots,
// ErrCannotPlace, ErrUnknown….
func (t *Tree) Reserve(key LayoutKey, pref Preference, count int) ([]*Reservation, error) {
	return t.ReserveWithout(nil, key, pref, count)
}

// ReserveWithout is Reserve on all servers but those with some names.
func (t *Tree) ReserveWithout(servers []string, key LayoutKey, pref Preference, count int) ([]*Reservation, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	skip := func(on bool) {
		for _, name := range servers {
			if n := t.nodes[name]; n != nil {
				n.skipped = on
				t.recount(n)
			}
		}
	}
	skip(true)
	defer skip(false)
	if err := t.checkPreference(pref); err != nil {
		return nil, err
	}
	free, open := t.freeAt(pref)
	if free == 0 {
		return nil, ErrNoFreeSlots
	}
	if count <= 0 {
		count = growth(key.Placement.Copies(), free, open)
		if t.machines != nil {
			count = max(count, growthForDisks(key.Placement.Copies(), free, open))
		}
	}
	p := placer{tree: t, pref: pref, placement: key.Placement, given: map[any]int{}}
	var plans []*Reservation
	for range count {
		p.salt = t.rng.Uint64()
		nodes := p.place()
		if nodes == nil {
			break
		}
		plan := &Reservation{Key: key, nodes: nodes}
		for _, n := range nodes {
			n.reserved++
			t.recount(n)
			plan.Servers = append(plan.Servers, n.at)
		}
		plans = append(plans, plan)
	}
	if len(plans) == 0 {
		return nil, ErrCannotPlace
	}
	return plans, nil
}

// LacksPlaces reports whether Reserve would fail with ErrCannotPlace. It takes no slot, which a growth at the same time would miss.
func (t *Tree) LacksPlaces(placement blob.Placement) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := placer{tree: t, placement: placement, given: map[any]int{}}
	return t.free > 0 && p.place() == nil
}

// Free returns the free slots at a preferred place, or an ErrUnknown….
func (t *Tree) Free(pref Preference) (int, error) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if err := t.checkPreference(pref); err != nil {
		return 0, err
	}
	free, _ := t.freeAt(pref)
	return free, nil
}

// freeAt returns the free slots at a place, and how many servers have some.
func (t *Tree) freeAt(pref Preference) (slots, servers int) {
	if pref.IsZero() {
		return t.free, t.openNodes
	}
	if pref.DataNode != "" {
		if n := t.addresses[pref.DataNode]; n != nil && pref.admits(n.at) {
			return n.counted.free, n.counted.openNodes
		}
		return 0, 0
	}
	for _, c := range t.dataCenters {
		for _, r := range c.racks {
			if (pref.DataCenter == "" || pref.DataCenter == c.name) && (pref.Rack == "" || pref.Rack == r.name) {
				slots += r.area.free
				servers += r.openNodes
			}
		}
	}
	return slots, servers
}

// Release gives the slots of a reservation back.
func (t *Tree) Release(plan *Reservation) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.release(plan)
}

func (t *Tree) release(plan *Reservation) {
	for _, n := range plan.nodes {
		n.reserved--
		t.recount(n)
	}
	plan.nodes = nil
}

// Settle turns a reservation into a volume: infos are what the servers answered to the order, in the order
// of plan.Servers. The volume is writable at once. A server that has left meanwhile is passed over; it
// reports the copy itself when it returns.
func (t *Tree) Settle(now time.Time, plan *Reservation, infos []wire.VolumeInfo) {
	t.mu.Lock()
	defer t.mu.Unlock()
	nodes := plan.nodes
	t.release(plan)
	for i, n := range nodes {
		id := blob.VolumeID(infos[i].ID)
		if n.rack == nil || n.volumes[id] != nil {
			continue // gone, or the heartbeat was quicker
		}
		if t.put(n, &infos[i], n.round) == nil {
			if n.settled == nil {
				n.settled = map[blob.VolumeID]time.Time{}
			}
			n.settled[id] = now
		}
		t.recount(n)
	}
}

// placer chooses servers for the volumes of one Reserve.
type placer struct {
	tree      *Tree
	pref      Preference
	placement blob.Placement
	// given counts what each data center, rack and server got already, so that the volumes of one go spread
	// in proportion to the free slots.
	given map[any]int
	nodes []*node // those among them
	salt  uint64  // decides between equals
}

// place returns the servers for one volume, the main one first, or nil when the placement can't be met:
// it looks at what each choice needs below it, so it finds a placement wherever there is one.
func (p *placer) place() []*node {
	others := int(p.placement.DataCenters)
	main := best(p, p.tree.dataCenters, func(c *dataCenter) bool {
		return (p.pref.DataCenter == "" || p.pref.DataCenter == c.name) &&
			c.openRacks > int(p.placement.Racks) && p.hasMainRack(c)
	}, nil)
	if main == nil {
		return nil
	}
	nodes := p.placeInCenter(main)
	taken := map[*dataCenter]bool{main: true}
	for range others {
		c := best(p, p.tree.dataCenters, func(c *dataCenter) bool { return c.openRacks > 0 }, taken)
		if c == nil {
			return nil
		}
		taken[c] = true
		nodes = append(nodes, p.anyServer(best(p, c.racks, isOpen, nil), noServer))
	}
	for _, n := range nodes {
		if p.given[n] == 0 {
			p.nodes = append(p.nodes, n)
		}
		p.given[n]++
		p.given[n.rack]++
		p.given[n.rack.center]++
	}
	return nodes
}

// placeInCenter chooses the servers of the main data center, which is known to have them.
func (p *placer) placeInCenter(c *dataCenter) []*node {
	main := best(p, c.racks, p.isMainRack, nil)
	first := p.tree.addresses[p.pref.DataNode]
	if p.pref.DataNode == "" {
		first = p.anyServer(main, noServer)
	}
	nodes := []*node{first}
	taken := map[*node]bool{first: true}
	for range int(p.placement.Servers) {
		n := p.anyServer(main, func(n *node) bool { return taken[n] || p.hasShare(nodes, n) })
		taken[n] = true
		nodes = append(nodes, n)
	}
	racks := map[*rack]bool{main: true}
	for range int(p.placement.Racks) {
		r := best(p, c.racks, isOpen, racks)
		racks[r] = true
		nodes = append(nodes, p.anyServer(r, noServer))
	}
	return nodes
}

// hasShare reports whether the chosen servers already give the machine of n its share of the copies.
func (p *placer) hasShare(chosen []*node, n *node) bool {
	if p.tree.machines == nil {
		return false
	}
	others := make([]Location, len(chosen))
	for i := range chosen {
		others[i] = *chosen[i].at
	}
	return !p.tree.machines.Admits(p.placement, others, n.at)
}

func noServer(*node) bool { return false }

// anyServer is best for the servers of a rack, of which there may be thousands: one that this go gave nothing yet is the first
// in their order, and the others are few.
func (p *placer) anyServer(r *rack, barred func(*node) bool) *node {
	chosen := p.tree.firstOpen(r, func(n *node) bool { return p.given[n] == 0 && !barred(n) })
	bestScore := 0.0
	if chosen != nil {
		bestScore = float64(chosen.free())
	}
	for _, n := range p.nodes {
		if n.rack != r || n.free() == 0 || barred(n) {
			continue
		}
		if score := p.score(n.free(), p.given[n]); chosen == nil || score > bestScore {
			chosen, bestScore = n, score
		}
	}
	return chosen
}

// score says how much a place deserves the next copy that has free slots and got some: D'Hondt's method, so shares follow the
// free slots.
func (p *placer) score(free, given int) float64 { return float64(free+given) / float64(given+1) }

func isOpen(r *rack) bool { return r.openNodes > 0 }

// isMainRack reports whether a rack can hold the first copy and those that go beside it.
func (p *placer) isMainRack(r *rack) bool {
	if r.openNodes <= int(p.placement.Servers) || p.pref.Rack != "" && p.pref.Rack != r.name {
		return false
	}
	if p.tree.machines != nil && p.tree.machines.capacity(r, p.placement) <= int(p.placement.Servers) {
		return false
	}
	if p.pref.DataNode == "" {
		return true
	}
	n := p.tree.addresses[p.pref.DataNode]
	return n != nil && n.rack == r && n.free() > 0
}

func (p *placer) hasMainRack(c *dataCenter) bool {
	for _, r := range c.racks {
		if p.isMainRack(r) {
			return true
		}
	}
	return false
}

// candidate is what best chooses among.
type candidate interface {
	comparable
	freeSlots() int
	label() string
}

func (c *dataCenter) freeSlots() int { return c.free }
func (r *rack) freeSlots() int       { return r.area.free }
func (c *dataCenter) label() string  { return c.name }
func (r *rack) label() string        { return r.name }

// best returns the candidate that fits, is not taken, and has the most free slots for what this go gave it
// already; the salt decides between equals, whatever the order of the map. nil if none.
func best[T candidate](p *placer, all map[string]T, fits func(T) bool, taken map[T]bool) (chosen T) {
	var none T
	bestScore := 0.0
	for _, c := range all {
		if taken[c] || !fits(c) {
			continue
		}
		score := p.score(c.freeSlots(), p.given[c])
		if chosen == none || score > bestScore ||
			score == bestScore && p.lot(c.label()) > p.lot(chosen.label()) {
			chosen, bestScore = c, score
		}
	}
	return chosen
}

// lot draws for a name: FNV-1a from the salt.
func (p *placer) lot(name string) uint64 {
	h := p.salt
	for i := range len(name) {
		h = (h ^ uint64(name[i])) * 0x100000001b3
	}
	return h ^ h>>29
}
