package plan

import (
	"cmp"
	"fmt"
	"slices"

	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// takesColumn reports whether a server can create a column now, if it has the space and a slot.
func takesColumn(s *place.Server) bool {
	return s.Presence >= place.Unknown && s.Columns && !s.Draining
}

func (f *SetFacts) free(s *place.Server) space.Free { return s.Free.With(f.Claims[string(s.Name)]) }

func (f *SetFacts) excess(holders []state.ServerID) int {
	return f.Rule(f.Set.Placement).Excess(f.Set.Scheme, holders)
}

// placesFor returns the servers for the successor of a column that are equally good, apart from their space. With better, the set must then
// keep the rule for machines, racks and data centers better than now.
func (f *SetFacts) placesFor(position int, better bool) []*place.Server {
	return f.placesAmong(f.Servers, position, better)
}

func (f *SetFacts) placesAmong(servers []*place.Server, position int, better bool) []*place.Server {
	planned, own := f.Set.Holders(), f.Set.Columns[position]
	for i, c := range f.Set.Columns {
		if i != position {
			planned[i] = cmp.Or(c.Target, c.Holder)
		}
	}
	others, most := slices.Delete(slices.Clone(planned), position, position+1), f.excess(planned)
	if better {
		most--
	}
	hasOlder := func(s *place.Server) bool {
		return s.Name == own.Holder && f.isReported(position) && !f.Recorded(position).Causes().Has(unwritable) ||
			slices.ContainsFunc(f.formers(position), func(r *topology.Column) bool { return r.Server == string(s.Name) })
	}
	bytes, holder := max(f.ColumnBytes(), 1), f.holder(position)
	takes := func(s *place.Server) bool { return f.free(s).Takes(bytes) }
	suits := func(s *place.Server) bool {
		lends := f.needsSuccessor(position) && (f.free(s).Lends(bytes) || (s.IsInPlaceOf(holder) || hasOlder(s)) && f.free(s).Passes(bytes))
		near := f.Set.Placement.DataCenters > 0 || slices.ContainsFunc(others, func(name state.ServerID) bool { return f.Server(name).DataCenter == s.DataCenter })
		// A holder whose own column is being replaced counts too, because that rebuild may be given up.
		taken := slices.Contains(others, s.Name) || s.Name != own.Holder && slices.Contains(f.Set.Holders(), s.Name)
		// A nearly full disk reports no free slot, but has one for the column that it had before.
		hasSlot := s.FreeSlots > 0 || hasOlder(s) || s.Name == own.Target || s.IsInPlaceOf(holder)
		return near && !taken && takesColumn(s) && hasSlot && (takes(s) || lends) && f.excess(append(slices.Clip(others), s.Name)) <= most
	}
	return f.request().Fill(place.Vacancy{Beside: others, Suits: suits, Takes: takes, Prefer: func(a, b *place.Server) int {
		return cmp.Or(place.FirstIf(a.Name == own.Target, b.Name == own.Target), place.FirstIf(hasOlder(a), hasOlder(b)),
			place.FirstIf(a.IsInPlaceOf(holder), b.IsInPlaceOf(holder)))
	}}, servers)
}

// mayMove reports whether a column of a sound set may go to a server, although nothing forces it to.
func (f *SetFacts) mayMove(position int, to *place.Server) bool {
	return f.allSound() && to != f.holder(position) && f.placesAmong([]*place.Server{to}, position, false) != nil
}

// movedTo returns the server to which the balance or an operator moves a column, or nil.
func (f *SetFacts) movedTo(position int) *place.Server {
	if m := f.Memory.Move; m != nil && m.Number == position && f.mayMove(position, f.Server(m.To)) {
		return f.Server(m.To)
	}
	return nil
}

// CheckMove returns nil if a move can begin, or is under way. Otherwise the error is ErrRefused.
func (f *SetFacts) CheckMove(m Move) error {
	if f.Set.Columns[m.Number].Target == m.To || !f.MustDissolve() && f.mayMove(m.Number, f.Server(m.To)) {
		return nil
	}
	return fmt.Errorf("%w: volume %d can't move to %s now: all volumes of its stripes must be intact, and each needs a disk of its own with free space",
		node.ErrRefused, f.Set.VolumeID(m.Number), f.Server(m.To).Address)
}

// needsSuccessor reports whether a column has to be rebuilt. A column that a move has left in the phase ColumnFormer confirms no deletes.
func (f *SetFacts) needsSuccessor(position int) bool {
	c := f.condition(position)
	return c == lost || c == damaged || c == intact && f.Recorded(position).Column.Phase == wire.ColumnFormer
}

func (f *SetFacts) whyNoPlace() string {
	return fmt.Sprintf("large objects in stripes of %s need %d disks with free space, each with a volume server of its own, within the limits for "+
		"machines, racks and data centers. Add or replace a disk", f.Set.Scheme, f.Set.Scheme.Shards())
}
