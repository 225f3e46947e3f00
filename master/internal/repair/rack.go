package repair

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"weed/internal/blob"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// rackMover moves a volume to another rack of its data center, if its own rack has too few servers left for the copies that belong together.
// The repair creates the missing copies in the new rack. Then the old copies follow, one at a time.
//
// Only the leader that began the repair knows of the move. After a change of the leader, the volume keeps all its copies in two racks. A rule
// that followed from the records alone would also move data whenever an operator renames a rack.
type rackMover struct {
	rp *Controller

	mu      sync.Mutex
	leaving map[blob.VolumeID]rack
}

type rack struct{ dataCenter, name string }

func (r rack) has(at topology.Location) bool {
	return at.DataCenter == r.dataCenter && at.Rack == r.name
}

// reserve chooses the server for a missing copy. ordinary does so without a move.
func (m *rackMover) reserve(v *state.Volume, bounded bool, ordinary func() (*topology.Reservation, error)) (*topology.Reservation, error) {
	if old, moving := m.rackOf(v.ID); moving {
		plan, err := m.reserveOutside(v, old, bounded)
		if err == nil || errors.Is(err, errServersBusy) {
			return plan, err
		}
		m.set(v.ID, nil)
	}
	plan, err := ordinary()
	if v.Placement.Servers == 0 || !errors.Is(err, topology.ErrCannotPlace) && !errors.Is(err, node.ErrNoSpace) {
		return plan, err
	}
	for _, at := range m.rp.term.PlacesOf(v, "") {
		old := rack{at.DataCenter, at.Rack}
		if plan, err := m.reserveOutside(v, old, bounded); err == nil {
			m.set(v.ID, &old)
			return plan, nil
		}
	}
	return nil, err
}

// reserveOutside reserves the next copy of a volume that leaves a rack. It fails unless the other racks have a place for all copies.
// The volume stays in that data center, which a writer may have chosen.
func (m *rackMover) reserveOutside(v *state.Volume, old rack, bounded bool) (*topology.Reservation, error) {
	rp := m.rp
	places, tooOld := slices.DeleteFunc(rp.term.PlacesOf(v, ""), old.has), tooOldFor(rp.term.Tree, v)
	orphans, now := rp.term.Tree.Strays(v.ID), rp.term.Now()
	unsuited := func(name string) bool {
		s, known := rp.term.Machine.Server(state.ServerID(name))
		if !known || tooOld[name] || rp.Copies.Avoids(v.ID, s.ID, now) {
			return true
		}
		at := rp.term.LocationOf(s)
		return at.DataCenter != old.dataCenter || at.Rack == old.name || slices.ContainsFunc(orphans, func(o topology.Stray) bool { return o.At.Name == name })
	}
	var plans []*topology.Reservation
	defer func() {
		for _, plan := range plans {
			rp.term.Tree.Release(plan)
		}
	}()
	for len(places) < v.Copies() {
		plan, err := rp.reserve(rp.requestFor(v, node.GroupOf(v).Key, places, unsuited))
		if err != nil {
			return nil, err
		}
		plans, places = append(plans, plan), append(places, *plan.Servers[0])
	}
	if len(plans) == 0 {
		return nil, topology.ErrCannotPlace
	}
	first := plans[0]
	if bounded && rp.Copies.Busy(state.ServerID(first.Servers[0].Name), CopyUnits) {
		return nil, errServersBusy
	}
	plans = plans[1:]
	return first, nil
}

// start begins to move the copies that are left in the old racks. Repairs come first.
func (m *rackMover) start() {
	rp := m.rp
	m.mu.Lock()
	leaving := maps.Clone(m.leaving)
	m.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(leaving)) {
		v, ok := rp.term.Machine.Volume(id)
		if !ok || v.Change.Pending() {
			m.set(id, nil)
			continue
		}
		if !rp.Copies.hasCapacity(2*CopyUnits) || !rp.spreader.mayMove(v) {
			continue
		}
		places := rp.term.PlacesOf(v, "")
		left := slices.IndexFunc(places, leaving[id].has)
		// The move is also over if the repair has ended in the old rack after all, because the lost server came back.
		if left < 0 || topology.Fits(v.Placement, places) {
			m.set(id, nil)
			continue
		}
		if plan, err := m.reserveOutside(v, leaving[id], true); err == nil {
			rp.startJob(&Job{ID: id, To: state.ServerID(plan.Servers[0].Name), from: state.ServerID(places[left].Name), Why: forSpread, plan: plan})
		}
	}
}

func (m *rackMover) rackOf(id blob.VolumeID) (old rack, moving bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	old, moving = m.leaving[id]
	return old, moving
}

// set notes the rack that a volume leaves, or with nil that it stays.
func (m *rackMover) set(id blob.VolumeID, old *rack) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if old == nil {
		delete(m.leaving, id)
	} else {
		m.leaving[id] = *old
	}
}
