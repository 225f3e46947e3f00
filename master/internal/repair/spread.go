package repair

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// spreader moves copies off machines that hold more than their share of a volume, as after one machine has become three. It derives
// its work from the records, so a new leader continues. Only advanceJobs uses it.
type spreader struct {
	rp       *Controller
	machines *topology.Machines // by which crowded was found
	view     *state.View
	crowded  map[blob.VolumeID]struct{}
}

var notSpread = outage.Kind{Began: "copies stay on one machine, because no other machine can take them", Over: "copies are moved to other machines"}

// excessOf returns the members that have to leave their machines. The primary is never among them.
func (s *spreader) excessOf(machines *topology.Machines, v *state.Volume) []topology.Location {
	if machines == nil || !node.Served(v) {
		return nil
	}
	return machines.Excess(v.Placement, s.rp.term.PlacesOf(v, ""))
}

// find brings crowded up to date. Other machines need a look at all volumes, so that waits for the next heartbeat interval.
func (s *spreader) find(machines *topology.Machines, pulse bool) {
	view := s.rp.term.Machine.View()
	note := func(v *state.Volume) bool {
		if len(s.excessOf(s.machines, v)) > 0 {
			s.crowded[v.ID] = struct{}{}
		}
		return true
	}
	if machines != s.machines && (pulse || s.machines == nil) {
		s.machines, s.crowded = machines, map[blob.VolumeID]struct{}{}
		view.Volumes()(note)
	} else {
		for before, after := range view.ChangesSince(s.view) {
			if before != nil {
				delete(s.crowded, before.ID)
			}
			if after != nil {
				note(after)
			}
		}
	}
	s.view = view
}

// start begins as many moves as the replication capacity allows. Capacity for one repair stays free.
func (s *spreader) start(pulse bool) {
	rp := s.rp
	machines := rp.term.Tree.Machines()
	if machines == nil {
		*s = spreader{rp: rp}
		return
	}
	if rp.term.Warming() || rp.term.CatchingUp() {
		return
	}
	if s.find(machines, pulse); !rp.Copies.hasCapacity(2 * CopyUnits) {
		return
	}
	var stuck error
	for _, id := range slices.Sorted(maps.Keys(s.crowded)) {
		if !rp.Copies.hasCapacity(2 * CopyUnits) {
			return
		}
		v, ok := rp.term.Machine.Volume(id)
		if !ok || !s.mayMove(v) {
			continue
		}
		excess := s.excessOf(machines, v)
		if len(excess) == 0 {
			continue
		}
		from := state.ServerID(excess[0].Name)
		plan, err := rp.reserveMove(v, from, true)
		if err == nil {
			rp.startJob(&Job{ID: id, To: state.ServerID(plan.Servers[0].Name), from: from, Why: forSpread, plan: plan})
		} else if stuck == nil && !errors.Is(err, errServersBusy) {
			stuck = fmt.Errorf("volume %d: %w", id, err)
		}
	}
	rp.term.Troubles.Note(&notSpread, nil, stuck, "volumes", len(s.crowded))
}

// mayMove reports whether a copy of a volume may be moved now. Repairs and changes of the placement come first, and keep the rule
// themselves. A move ends with the deletion of a copy, so no copy may be damaged.
func (s *spreader) mayMove(v *state.Volume) bool {
	rp := s.rp
	return len(v.Members) == v.Copies() && !v.Change.Pending() && v.DiskVersion == 3 && !rp.IsCopying(v.ID) && !rp.Copies.Busy(v.Primary, CopyUnits) &&
		rp.notInSync(v, "") == "" && len(rp.Changes.blocked(v, wire.ReadOnlyAnyDamage)) == 0
}

// finish continues a move that an earlier leader has left after the new member was added. It returns false if no machine holds
// more than its share of the volume.
func (s *spreader) finish(v *state.Volume) bool {
	rp := s.rp
	excess := s.excessOf(rp.term.Tree.Machines(), v)
	for _, at := range slices.Backward(excess) {
		from := state.ServerID(at.Name)
		rest := slices.DeleteFunc(slices.Clone(v.Members), func(m state.ServerID) bool { return m == from })
		if rp.term.SpreadOf(rest).Keeps(v.Placement) {
			if len(rp.Changes.blocked(v, wire.ReadOnlyAnyDamage)) == 0 {
				rp.startJob(&Job{ID: v.ID, To: v.Primary, from: from, Why: forSpread})
			}
			return true
		}
	}
	return false
}
