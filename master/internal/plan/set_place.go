package plan

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// ErrNoStripes says that the policy or the size of the cluster asks for copies. That is no trouble.
var ErrNoStripes = errors.New("no scheme applies")

// A SetWish is what the writers of stripes ask for.
type SetWish struct {
	Collection string
	Placement  blob.Placement
}

// scheme returns the scheme of a new set. Servers count even if they are down or full: a narrower set would cost space for ever, and
// copies are encoded later. last is the scheme of the newest set.
func (w SetWish) scheme(c *Cluster, last state.Scheme) (state.Scheme, error) {
	policy, _ := c.policyIn(w.Collection)
	r := c.Rule(w.Placement).Request("", nil)
	for i, scheme := range slices.DeleteFunc(r.Schemes(policy), r.Outgrown) {
		// Only servers that are up widen the scheme. The record of a replaced disk may stay for ever.
		widens := policy.Mode != state.Named && last.Data > 0 && scheme.Shards() > last.Shards()
		// A disk that was given up only keeps the scheme that the store has had, until it is replaced or drained.
		counts := func(s *place.Server) bool {
			return (!widens || s.Presence >= place.Unknown) && (scheme == last || !s.IsForgotten())
		}
		switch {
		case !policy.Encodes() || r.SpreadAnywhere(scheme, counts) == nil:
		case c.Depleted && i > 0 && scheme != last: // the missing disks may not be on record
			return scheme, errors.New("a disk or a volume server is missing")
		default:
			return scheme, nil
		}
	}
	return state.Scheme{}, ErrNoStripes
}

// takesColumn reports whether a server can create a column now, if it has the space and a slot.
func takesColumn(s *place.Server) bool {
	return s.Presence >= place.Unknown && s.Columns && !s.Draining
}

// hasSlotsToSpare reports whether a new set leaves some slots on a server: for small objects, for degraded writes and for repairs.
// Slots that only lack space count, because vacuums bring them back.
func hasSlotsToSpare(s *place.Server) bool {
	const fewest, share, most = 2, 4, 8
	unused := s.FreeSlots
	for i := range s.Disks {
		unused += max(s.Disks[i].Slots-s.Disks[i].Volumes-s.Disks[i].FreeSlots, 0)
	}
	return s.FreeSlots > 0 && unused > min(max(s.Slots/share, fewest), most)
}

// takesPutsOf reports whether so many new bytes fit now, and after the running jobs. A vacuum does not count, because it has the reserve.
func takesPutsOf(s *place.Server, bytes int64, claims space.Claims) bool {
	return s.Free.Takes(bytes) && bytes <= s.Free.With(claims[string(s.Name)]).Final()
}

// WantedSets returns how many sets of a scheme take the stripes of one wish at a time.
func WantedSets(c *Cluster, scheme state.Scheme) int { return max(c.Disks/scheme.Shards(), 1) }

// NewSet returns the record of another set beside all others, without its ids. Otherwise it says why writers have to store copies.
func (w SetWish) NewSet(c *Cluster, all iter.Seq[*state.Set], claims space.Claims) (*state.Set, error) {
	if c.Blind || c.Growing || c.NoStripes {
		return nil, ErrNoStripes
	}
	var last state.Scheme
	open, busy, parities := 0, place.Failures{}, map[state.ServerID]int{}
	for s := range all {
		for _, column := range s.Columns[s.Scheme.Data:] {
			parities[column.Holder]++
		}
		if s.Placement == w.Placement {
			last = s.Scheme
		}
		if s.State != state.ReadOnly && (SetWish{s.Collection, s.Placement}) == w {
			open++
			for _, column := range s.Columns {
				busy[column.Holder]++
			}
		}
	}
	scheme, err := w.scheme(c, last)
	if err = cmp.Or(err, checkUpgraded(c)); err != nil {
		return nil, err
	}
	// A set stays open while a holder is down, and is used again afterwards. So disks that come and go leave only a few sets.
	if open > 2*WantedSets(c, scheme) {
		return nil, errors.New("several disks are down or full")
	}
	holders := c.Rule(w.Placement).Request("", busy).SpreadAnywhere(scheme, func(s *place.Server) bool {
		return takesColumn(s) && hasSlotsToSpare(s) && takesPutsOf(s, s.Free.Volume/shareOfFullSize, claims)
	})
	if holders == nil {
		return nil, NoDisksError{scheme}
	}
	// Reads leave parity alone, so it goes to the disks that have the least of it.
	slices.SortStableFunc(holders, func(a, b state.ServerID) int { return cmp.Compare(parities[b], parities[a]) })
	set := &state.Set{Collection: w.Collection, Placement: w.Placement, Scheme: scheme, State: state.Creating}
	for _, holder := range holders {
		set.Columns = append(set.Columns, state.Column{Holder: holder, Epoch: 1, Promised: 1})
	}
	return set, nil
}

// Opened returns the record that ends the creation of a set, or nil unless all columns are reported.
func (f *SetFacts) Opened() *state.Set {
	next := f.Set.In(state.Writable)
	for position, c := range f.Set.Columns {
		if !f.isReported(position) {
			return nil
		}
		c.Checked = f.Recorded(position).Incarnation
		next = next.With(position, c)
	}
	return next
}

// breaksPolicy reports whether the collection's policy would not give this set. See PolicyOf for recorded.
func (f *SetFacts) breaksPolicy() (breaks, recorded bool) {
	policy, recorded := f.policyIn(f.Set.Collection)
	return !policy.Encodes() || policy.Mode == state.Named && policy.Scheme != f.Set.Scheme, recorded
}

// isSpent reports whether a column will never take a put again.
func (f *SetFacts) isSpent(position int) bool {
	r := f.Recorded(position)
	return r != nil && (r.Column.Phase != wire.ColumnOpen || r.SizeBytes >= f.SizeLimitBytes || r.Causes().Has(wire.ReadOnlyFull))
}

func (f *SetFacts) free(s *place.Server) space.Free { return s.Free.With(f.Claims[string(s.Name)]) }

// Assignable reports whether all columns take puts, and are as far apart as the writers have asked.
func (f *SetFacts) Assignable() bool {
	refuses := func(position int) bool {
		r, on := f.Recorded(position), f.holder(position)
		return r == nil || r.ReadOnly || f.isSpent(position) || on.Draining || !takesPutsOf(on, 1, f.Claims)
	}
	breaks, _ := f.breaksPolicy()
	return f.Set.State == state.Writable && !breaks && !f.NoStripes && f.count(refuses) == 0 && f.excess(f.Set.Holders()) == 0
}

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
	bytes := max(f.ColumnBytes(), 1)
	takes := func(s *place.Server) bool { return f.free(s).Takes(bytes) }
	suits := func(s *place.Server) bool {
		lends := f.needsSuccessor(position) && (f.free(s).Lends(bytes) || (s.Name == own.Holder || hasOlder(s)) && f.free(s).Passes(bytes))
		near := f.Set.Placement.DataCenters > 0 || slices.ContainsFunc(others, func(name state.ServerID) bool { return f.Server(name).DataCenter == s.DataCenter })
		// A holder whose own column is being replaced counts too, because that rebuild may be given up.
		taken := slices.Contains(others, s.Name) || s.Name != own.Holder && slices.Contains(f.Set.Holders(), s.Name)
		// A nearly full disk reports no free slot, but has one for the column that it had before.
		hasSlot := s.FreeSlots > 0 || hasOlder(s) || s.Name == own.Target || s.Name == own.Holder
		return near && !taken && takesColumn(s) && hasSlot && (takes(s) || lends) && f.excess(append(slices.Clip(others), s.Name)) <= most
	}
	return f.request().Fill(place.Vacancy{Beside: others, Suits: suits, Takes: takes, Prefer: func(a, b *place.Server) int {
		return cmp.Or(place.FirstIf(a.Name == own.Target, b.Name == own.Target), place.FirstIf(hasOlder(a), hasOlder(b)), place.FirstIf(a.Name == own.Holder, b.Name == own.Holder))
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

// needsSuccessor reports whether a column has to be rebuilt. A column that a move has left in the phase ColumnFormer takes no deletes.
func (f *SetFacts) needsSuccessor(position int) bool {
	c := f.condition(position)
	return c == lost || c == damaged || c == intact && f.Recorded(position).Column.Phase == wire.ColumnFormer
}

func (f *SetFacts) whyNoPlace() string {
	return fmt.Sprintf("large objects in stripes of %s need %d disks with free space, each with a volume server of its own, within the limits for "+
		"machines, racks and data centers. Add or replace a disk", f.Set.Scheme, f.Set.Scheme.Shards())
}
