package plan

import (
	"cmp"
	"fmt"
	"slices"

	"weed/internal/cluster/space"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// locations returns where the members are, but for one member, which may be "".
func (f *Facts) locations(but state.ServerID) (all []topology.Location) {
	for _, name := range f.Volume.Members {
		if name != but {
			all = append(all, f.Server(name).Location())
		}
	}
	return all
}

// replacing returns the wish for a copy in the place of a member, or with "" for a missing copy.
func (f *Facts) replacing(from state.ServerID) place.Wish {
	w := place.Wish{Spread: f.Volume.Placement, Beside: f.locations(from)}
	if from != "" && !topology.Fits(w.Spread, w.Beside) { // then any rack would do, but mayDelete would keep the old copy
		w.Only = func(s *place.Server) bool {
			return !f.holdsApart(f.Server(from), append(slices.Clip(w.Beside), s.Location()))
		}
	}
	return w
}

// holdsApart reports whether enough other copies are too close together for the placement without the copy on a server, and not with it.
func (f *Facts) holdsApart(s *place.Server, others []topology.Location) bool {
	p := f.Volume.Placement
	return len(others) >= p.Copies() && !topology.AreApart(p, others) && topology.AreApart(p, append(slices.Clip(others), s.Location()))
}

// outside returns the wish for the next copy of a volume that leaves a rack. It returns false unless the other racks have a place for all
// copies. The volume stays in that data center, which a writer may have chosen.
func (f *Facts) outside(old place.Site) (w place.Wish, ok bool) {
	if old == (place.Site{}) {
		return w, false
	}
	w = place.Wish{Spread: f.Volume.Placement, Only: func(s *place.Server) bool { return s.DataCenter == old.DataCenter && s.Rack != old.Rack },
		Beside: slices.DeleteFunc(f.locations(""), func(at topology.Location) bool { return place.Site{DataCenter: at.DataCenter, Rack: at.Rack} == old })}
	for trial := w; len(trial.Beside) < w.Spread.Copies(); {
		places, err := f.placesForCopy(trial)
		if err != nil {
			return w, false
		}
		trial.Beside = append(slices.Clip(trial.Beside), places[0].Location())
	}
	return w, len(w.Beside) < w.Spread.Copies()
}

// MayBorrow reports whether a new copy may use the reserve of a disk. A repair may, and so may the index of a coded volume, which is small.
func (f *Facts) MayBorrow() bool { return f.lacksMember() || f.Volume.Coding().Code.ID != 0 }

// missingOn returns the bytes that a server lacks for a copy.
func (f *Facts) missingOn(s *place.Server) int64 {
	if o := f.OrphanOn(s.Name); o != nil {
		return max(f.CopyBytes()-storedBytes(&o.Info), 0)
	}
	return f.CopyBytes()
}

// candidates returns the servers that may get a copy, apart from their space and their racks. The servers with the most free slots come first.
func (f *Facts) candidates(w place.Wish) []*place.Server {
	// A server that is too old for a coded copy gets a plain copy, but only if there is no other server.
	coded := f.Volume.Coding().Code.ID != 0 &&
		slices.ContainsFunc(f.Servers, func(s *place.Server) bool { return s.Presence >= place.Unknown && s.Codes && !f.isMember(s.Name) })
	all := slices.DeleteFunc(slices.Clone(f.Servers), func(s *place.Server) bool {
		if s.Presence < place.Unknown || s.Draining || f.isMember(s.Name) || w.Only != nil && !w.Only(s) {
			return true
		}
		if o := f.OrphanOn(s.Name); o != nil && !f.mayFill(o) {
			return true
		}
		// Such a server refuses a copy, and its column is deleted only after the volume has all its copies.
		if slices.Contains(f.Formers, string(s.Name)) && !f.rehearsal {
			return true
		}
		return s != w.Named && (w.Named != nil || coded && !s.Codes || f.hasFailedOn(s.Name) && !f.rehearsal)
	})
	slices.SortStableFunc(all, func(a, b *place.Server) int { return cmp.Compare(b.FreeSlots, a.FreeSlots) })
	return all
}

// placesForCopy prefers a copy that an earlier leader has begun. It uses the reserve of a disk only if no disk has other space. The error is
// ErrNoSpace, topology.ErrNoFreeSlots or topology.ErrCannotPlace.
func (f *Facts) placesForCopy(w place.Wish) ([]*place.Server, error) {
	all, bytes := f.candidates(w), f.CopyBytes()
	if slices.ContainsFunc(all, f.Memory.failed.Refuses) { // such a server comes last, even if it has a part of the copy
		others := w
		others.Only = func(s *place.Server) bool { return slices.Contains(all, s) && !f.Memory.failed.Refuses(s) }
		if places, err := f.placesForCopy(others); err == nil {
			return places, nil
		}
	}
	var encoding space.Claim
	if f.Flag.Encodes() {
		encoding.Frees = bytes / 2 // no scheme has fewer than two data shards
	}
	if places := f.Fitting(w, all, func(s *place.Server) bool { return f.OrphanOn(s.Name) != nil && f.free(s).Takes(f.missingOn(s)) }); places != nil {
		return places, nil
	}
	if places := f.Fitting(w, all, func(s *place.Server) bool { return s.FreeSlots > 0 && f.free(s).Takes(bytes) }); places != nil {
		return places, nil
	}
	if places := f.Fitting(w, all, func(s *place.Server) bool {
		return f.MayBorrow() && f.free(s).Tight() && f.free(s).With(encoding).Lends(bytes)
	}); places != nil {
		slices.SortStableFunc(places, func(a, b *place.Server) int { return cmp.Compare(f.free(b).Work, f.free(a).Work) })
		return places, nil
	}
	switch hint := f.MachineHint(w); {
	case f.Fitting(w, all, func(s *place.Server) bool { return s.Free.Work+s.Free.Spare != 0 && !f.free(s).Takes(bytes) }) != nil: // a broken disk has neither
		where := "any volume server that may hold it"
		if w.Named != nil {
			where = w.Named.Address
		}
		return nil, fmt.Errorf("%w on %s: a copy needs %s in addition to the minimum free space: free some space there or add a volume server",
			node.ErrNoSpace, where, node.Megabytes(uint64(bytes)))
	case !slices.ContainsFunc(f.Servers, func(s *place.Server) bool { return s.Presence >= place.Unknown && s.FreeSlots > 0 }):
		return nil, topology.ErrNoFreeSlots
	case hint != "":
		return nil, fmt.Errorf("%w: %s", topology.ErrCannotPlace, hint)
	}
	return nil, topology.ErrCannotPlace
}
