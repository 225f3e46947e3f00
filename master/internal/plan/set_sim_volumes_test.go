package plan

import (
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// The ordinary volumes of the simulation of sets. Other simulations test their replication. Here a delete reaches all copies at once, and
// a repair gives a member what another member has.

func (c *simColumn) isOrdinary() bool { return c != nil && c.members != nil }

// copiesOf returns the copies on the members of a volume, also on those that are down.
func (w *setSim) copiesOf(v *state.Volume) (all []*simColumn) {
	for _, name := range v.Members {
		if c := w.holder(name).disk[v.ID]; c.isOrdinary() {
			all = append(all, c)
		}
	}
	return all
}

func (w *setSim) volumeFacts(c *Cluster, first blob.VolumeID) map[int]*Facts {
	all := map[int]*Facts{}
	for position := range w.schemes[first].Data {
		f := &Facts{Cluster: c, ID: first + blob.VolumeID(position)}
		f.Volume, _ = w.machine.Volume(f.ID)
		for _, h := range w.holders {
			epoch, reported := h.reported[f.ID]
			reported = reported && c.Server(h.name).Presence == place.Ready
			if f.Volume != nil && f.isMember(h.name) {
				epoch, reported = f.Volume.Epoch, reported || w.bug == copiesGoUncounted
				f.Members = append(f.Members, Member{h.name, reported, wire.VolumeInfo{InSync: true, CopyEpoch: epoch, WholeIn: epoch}})
			} else if reported {
				f.Orphans = append(f.Orphans, topology.Stray{At: new(c.Server(h.name).Location()), Info: wire.VolumeInfo{WholeIn: epoch}})
			}
		}
		all[position] = f
	}
	return all
}

// tendVolumes adopts the ordinary copies of a server if the state machine allows that, and repairs the other members from them.
func (w *setSim) tendVolumes(h *simHolder) {
	for _, id := range inOrder(h.disk) {
		c := h.disk[id]
		switch v, known := w.machine.Volume(id); {
		case h.down || !c.isOrdinary():
		case !known:
			w.machine.Apply(state.AdoptVolumes([]state.Volume{{ID: id, State: state.ReadOnly, Epoch: c.Epoch, Group: state.Group{Primary: c.members[0], Members: c.members},
				Layout: state.Layout{DiskVersion: 3, Placement: blob.Placement{Servers: uint8(w.scheme.Parity)}}}}).Bytes())
		case slices.Contains(v.Members, h.name):
			for _, name := range v.Members {
				w.repairCopy(w.holder(name), id, c)
			}
		}
	}
}

func (w *setSim) repairCopy(h *simHolder, id blob.VolumeID, from *simColumn) {
	if h.down {
		return
	}
	if old := h.disk[id]; !old.isOrdinary() {
		h.disk[id] = simDisk{id: from}.clone()[id]
		if old != nil { // a real repair would go to another server, and leave that twin alone
			w.repairCopy(h, id, old)
		}
	}
	for key := range h.disk[id].fragments {
		if f := from.fragments[key]; from.check(id, key, f) == nil {
			h.disk[id].append(key, f)
		}
	}
}

func (w *setSim) eraseOrdinary(id blob.VolumeID, key blob.Key) {
	for _, h := range w.holders {
		for _, disk := range []simDisk{h.disk, h.olderDisk} {
			if disk[id].isOrdinary() {
				delete(disk[id].fragments, key)
			}
		}
	}
}

// isInVolume reports whether a member of a recorded volume has an intact fragment, if only as a twin that is not released yet.
func (w *setSim) isInVolume(s *simStripe, id blob.VolumeID) bool {
	v, ok := w.machine.Volume(id)
	return ok && slices.ContainsFunc(v.Members, func(name state.ServerID) bool { return s.isIn(w.holder(name).disk[id], id) })
}

// overtaxes reports whether the harm to a disk has taken the last of m+1 copies of a fragment. before is that disk without the harm.
func (w *setSim) overtaxes(before simDisk) bool {
	for id, was := range before {
		left := func(has func(*simColumn) bool) bool {
			return slices.ContainsFunc(w.holders, func(h *simHolder) bool {
				c := h.disk[id]
				return c != nil && c.twin && c.Epoch == was.Epoch && c.isOrdinary() == was.isOrdinary() && has(c)
			})
		}
		if was.twin && (!left(func(*simColumn) bool { return true }) || slices.ContainsFunc(w.rows, func(s *simStripe) bool {
			return s.set.ID == was.Set && !left(func(c *simColumn) bool { return s.isIn(c, id) })
		})) {
			return true
		}
	}
	return false
}

// checkDissolved follows the deletion of a set's parity.
func (w *setSim) checkDissolved(set *state.Set) {
	w.seen["dissolved set"]++
	for position := range set.Scheme.Data {
		if v, _ := w.machine.Volume(set.VolumeID(position)); len(w.copiesOf(v)) <= set.Scheme.Parity {
			w.failf("the parity is deleted while volume %d has %d copies", v.ID, len(w.copiesOf(v)))
		}
	}
}

func (w *setSim) isRemoved(first blob.VolumeID) bool {
	return w.machine.View().Removed(first + blob.VolumeID(w.schemes[first].Data))
}

// hasDissolved reports whether a set has no record, and all its data columns have ordinary copies.
func (w *setSim) hasDissolved(first blob.VolumeID) bool {
	for position := range blob.VolumeID(w.schemes[first].Data) {
		if !slices.ContainsFunc(w.holders, func(h *simHolder) bool { return h.disk[first+position].isOrdinary() }) {
			return false
		}
	}
	return w.machine.View().SetOf(first) == nil
}

// reopen opens a closed set instead of a new set. The leader may fail half-way.
func (w *setSim) reopen(c *Cluster, wish SetWish) bool {
	opening, _ := wish.NewSet(c, w.machine.View().Sets(), nil, 0)
	for set := range w.machine.View().Sets() {
		rank := slices.Index(opening.Reopens, set.Scheme)
		s := w.facts(c, set.First).Reopening(wish, set.Scheme, rank > 0)
		if s == nil || rank < 0 && w.narrows || slices.ContainsFunc(w.running, func(other *simSetStep) bool { return other.facts.First == set.First }) {
			continue
		}
		for _, o := range s.Orders {
			if w.rng.IntN(12) == 0 {
				w.late = append(w.late, o)
				w.elect()
				return true
			}
			if _, err := w.obey(o); !w.report(w.holder(o.Server)) || err != nil {
				return true
			}
		}
		w.assigned = append(w.assigned, w.propose(state.PutSet(s.Record), s.Record))
		return true
	}
	return false
}
