package plan

import (
	"cmp"
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// A wish says where a new copy may go.
type wish struct {
	spread blob.Placement
	beside []topology.Location  // the copies that it completes
	only   func(s *Server) bool // may be nil
	named  *Server              // that an operator has chosen, or nil
}

func (s *Server) rack() place { return place{s.DataCenter, s.Rack} }

// locations returns where the members are, but for one member, which may be "".
func (f *Facts) locations(but state.ServerID) (all []topology.Location) {
	for _, name := range f.Volume.Members {
		if name != but {
			all = append(all, f.Server(name).location())
		}
	}
	return all
}

// replacing returns the wish for a copy in the place of a member, or with "" for a missing copy.
func (f *Facts) replacing(from state.ServerID) wish {
	w := wish{spread: f.Volume.Placement, beside: f.locations(from)}
	if from != "" && !topology.Fits(w.spread, w.beside) { // then any rack would do, but mayDelete would keep the old copy
		w.only = func(s *Server) bool {
			return !f.holdsApart(f.Server(from), append(slices.Clip(w.beside), s.location()))
		}
	}
	return w
}

// holdsApart reports whether enough other copies are too close together for the placement without the copy on a server, and not with it.
func (f *Facts) holdsApart(s *Server, others []topology.Location) bool {
	p := f.Volume.Placement
	return len(others) >= p.Copies() && !topology.AreApart(p, others) && topology.AreApart(p, append(slices.Clip(others), s.location()))
}

// outside returns the wish for the next copy of a volume that leaves a rack. It returns false unless the other racks have a place for all
// copies. The volume stays in that data center, which a writer may have chosen.
func (f *Facts) outside(old place) (w wish, ok bool) {
	if old == (place{}) {
		return w, false
	}
	w = wish{spread: f.Volume.Placement, only: func(s *Server) bool { return s.DataCenter == old.dataCenter && s.Rack != old.rack },
		beside: slices.DeleteFunc(f.locations(""), func(at topology.Location) bool { return place{at.DataCenter, at.Rack} == old })}
	for trial := w; len(trial.beside) < w.spread.Copies(); {
		places, err := f.placesForCopy(trial)
		if err != nil {
			return w, false
		}
		trial.beside = append(slices.Clip(trial.beside), places[0].location())
	}
	return w, len(w.beside) < w.spread.Copies()
}

// MayBorrow reports whether a new copy may use the reserve of a disk. A repair may, and so may the index of a coded volume, which is small.
func (f *Facts) MayBorrow() bool { return f.lacksMember() || f.Volume.Coding().Code.ID != 0 }

// missingOn returns the bytes that a server lacks for a copy.
func (f *Facts) missingOn(s *Server) int64 {
	if o := f.OrphanOn(s.Name); o != nil {
		return max(f.CopyBytes()-storedBytes(&o.Info), 0)
	}
	return f.CopyBytes()
}

// candidates returns the servers that may get a copy, apart from their space and their racks. The servers with the most free slots come first.
func (f *Facts) candidates(w wish) []*Server {
	// A server that is too old for a coded copy gets a plain copy, but only if there is no other server.
	coded := f.Volume.Coding().Code.ID != 0 &&
		slices.ContainsFunc(f.Servers, func(s *Server) bool { return s.Presence >= Unknown && s.Codes && !f.isMember(s.Name) })
	all := slices.DeleteFunc(slices.Clone(f.Servers), func(s *Server) bool {
		if s.Presence < Unknown || s.Draining || f.isMember(s.Name) || w.only != nil && !w.only(s) {
			return true
		}
		if o := f.OrphanOn(s.Name); o != nil && !f.mayFill(o) {
			return true
		}
		// Such a server refuses a copy, and its column is deleted only after the volume has all its copies.
		if slices.Contains(f.Formers, string(s.Name)) && !f.rehearsal {
			return true
		}
		return s != w.named && (w.named != nil || coded && !s.Codes || f.hasFailedOn(s.Name) && !f.rehearsal)
	})
	slices.SortStableFunc(all, func(a, b *Server) int { return cmp.Compare(b.FreeSlots, a.FreeSlots) })
	return all
}

// fitting returns the servers that have some property, and complete the other copies best.
func (f *Facts) fitting(w wish, servers []*Server, has func(*Server) bool) (best []*Server) {
	var among []topology.Location
	for _, s := range servers {
		if has(s) {
			among = append(among, s.location())
		}
	}
	for _, at := range f.Machines.Complete(w.spread, w.beside, among) {
		best = append(best, f.Server(state.ServerID(at.Name)))
	}
	return best
}

// placesForCopy prefers a copy that an earlier leader has begun. It uses the reserve of a disk only if no disk has other space. The error is
// ErrNoSpace, topology.ErrNoFreeSlots or topology.ErrCannotPlace.
func (f *Facts) placesForCopy(w wish) ([]*Server, error) {
	all, bytes := f.candidates(w), f.CopyBytes()
	var encoding space.Claim
	if f.Flag.Encodes() {
		encoding.Frees = bytes / 2 // no scheme has fewer than two data shards
	}
	if places := f.fitting(w, all, func(s *Server) bool { return f.OrphanOn(s.Name) != nil && f.free(s).Takes(f.missingOn(s)) }); places != nil {
		return places, nil
	}
	if places := f.fitting(w, all, func(s *Server) bool { return s.FreeSlots > 0 && f.free(s).Takes(bytes) }); places != nil {
		return places, nil
	}
	if places := f.fitting(w, all, func(s *Server) bool {
		return f.MayBorrow() && f.free(s).Tight() && f.free(s).With(encoding).Lends(bytes)
	}); places != nil {
		slices.SortStableFunc(places, func(a, b *Server) int { return cmp.Compare(f.free(b).Work, f.free(a).Work) })
		return places, nil
	}
	switch hint := f.machineHint(w); {
	case f.fitting(w, all, func(s *Server) bool { return s.Free.Work+s.Free.Spare != 0 && !f.free(s).Takes(bytes) }) != nil: // a broken disk has neither
		where := "any volume server that may hold it"
		if w.named != nil {
			where = w.named.Address
		}
		return nil, fmt.Errorf("%w on %s: a copy needs %s in addition to the minimum free space: free some space there or add a volume server",
			node.ErrNoSpace, where, node.Megabytes(uint64(bytes)))
	case !slices.ContainsFunc(f.Servers, func(s *Server) bool { return s.Presence >= Unknown && s.FreeSlots > 0 }):
		return nil, topology.ErrNoFreeSlots
	case hint != "":
		return nil, fmt.Errorf("%w: %s", topology.ErrCannotPlace, hint)
	}
	return nil, topology.ErrCannotPlace
}

// MachineRule says what the rule for machines demands of a placement in a rack. It returns "" if any servers will do.
func MachineRule(machines *topology.Machines, p blob.Placement, dataCenter, rack string) string {
	if share := machines.Share(p, dataCenter, rack); share <= int(p.Servers) {
		return fmt.Sprintf("%s/%s has %d machines, so one machine may hold only %d of the %d copies there", dataCenter, rack,
			machines.In(dataCenter, rack), share, p.Servers+1)
	}
	return ""
}

// machineHint says what helps if no server can take a copy. It returns "" if the other copies name no machine.
func (c *Cluster) machineHint(w wish) string {
	i := slices.IndexFunc(w.beside, func(at topology.Location) bool { return at.Machine != "" })
	if i < 0 || w.spread.Servers == 0 {
		return ""
	}
	if rule := MachineRule(c.Machines, w.spread, w.beside[i].DataCenter, w.beside[i].Rack); rule != "" {
		return rule + ". Start the other machines, give them a disk with free slots, or add a machine"
	}
	return "each copy needs a disk of its own. Add or replace a disk of the machine " + w.beside[i].Machine
}
