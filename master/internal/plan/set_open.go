package plan

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
)

// This file says which sets take new stripes. A set is narrow if it has fewer data columns than its writers should get.

// ErrNoStripes says that the policy or the size of the cluster asks for copies. That is no trouble.
var ErrNoStripes = errors.New("no scheme applies")

// A SetWish is what the writers of stripes ask for.
type SetWish struct {
	Collection string
	Placement  blob.Placement
}

func wishOf(s *state.Set) SetWish { return SetWish{s.Collection, s.Placement} }

// Schemes returns the wanted scheme of a new set beside all others, and then the narrow schemes. It returns nil if no scheme applies.
func (w SetWish) Schemes(c *Cluster, all iter.Seq[*state.Set]) []state.Scheme {
	policy, _ := c.PolicyIn(w.Collection)
	if !policy.Encodes() || c.NoStripes {
		return nil
	}
	var widest state.Scheme
	for s := range all {
		if s.Placement == w.Placement && s.Scheme.Shards() > widest.Shards() {
			widest = s.Scheme
		}
	}
	r := c.Rule(w.Placement).Request("", nil)
	schemes := slices.DeleteFunc(r.Schemes(policy), r.Outgrown)
	i := slices.IndexFunc(schemes, func(scheme state.Scheme) bool {
		// Servers count even if they are down or full. But only servers that are up widen the scheme, because the record of a replaced disk
		// may stay for ever. And a disk that was given up only keeps the scheme that the store has had.
		widens := policy.Mode != state.Named && widest.Data > 0 && scheme.Shards() > widest.Shards()
		return r.SpreadAnywhere(scheme, func(s *place.Server) bool {
			return (!widens || s.Presence >= place.Unknown) && (scheme == widest || !s.IsForgotten())
		}) != nil
	})
	switch {
	case i < 0:
		return nil
	case policy.Mode == state.Named:
		return schemes
	case c.Depleted && i > 0 && schemes[i] != widest && slices.Contains(r.Narrowed(schemes[i-1]), schemes[i]):
		i-- // a disk that was dead from the start is not on record
	}
	if c.Depleted || slices.ContainsFunc(c.Servers, func(s *place.Server) bool { return s.Presence == place.Away || s.Suspect }) {
		return r.Narrowed(schemes[i])
	}
	return withLeaner(r.Narrowed(schemes[i]), schemes[i+1:])
}

// withLeaner puts a scheme of smaller stores before the narrow scheme that has the same data and more parity: 3+1 before 3+2. A disk that
// is only full is no reason for that parity, and a small sixth disk would otherwise lower the capacity of five large disks.
func withLeaner(narrowed, smaller []state.Scheme) []state.Scheme {
	for i := 1; i < len(narrowed); i++ {
		if lean := (state.Scheme{Data: narrowed[i].Data, Parity: narrowed[i].Parity - 1}); slices.Contains(smaller, lean) {
			return slices.Insert(narrowed, i, lean)
		}
	}
	return narrowed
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

// holders returns the servers for a new set of a scheme, or nil. The servers with the fewest open sets come first.
func (w SetWish) holders(c *Cluster, scheme state.Scheme, open map[state.ServerID]int, claims space.Claims) []state.ServerID {
	return c.Rule(w.Placement).Request("", open).SpreadAnywhere(scheme, func(s *place.Server) bool {
		return takesColumn(s) && !s.Suspect && hasSlotsToSpare(s) && takesPutsOf(s, s.Free.Volume/shareOfFullSize, claims)
	})
}

// An Opening says how writers can get another set.
type Opening struct {
	Reopens []state.Scheme // a closed set of these schemes is at least as good, and needs no slots. The wanted scheme comes first
	Fresh   *state.Set     // the record of a new set, without its ids
}

// NewSet returns the widest set that has a place beside all others, with at least so many data columns. The error says why Fresh is nil.
func (w SetWish) NewSet(c *Cluster, all iter.Seq[*state.Set], claims space.Claims, data int) (o Opening, _ error) {
	schemes := w.Schemes(c, all)
	if c.Blind || c.Growing || schemes == nil {
		return o, ErrNoStripes
	}
	if err := checkUpgraded(c); err != nil {
		return o, err
	}
	open, busy, parities := map[bool]int{}, map[state.ServerID]int{}, map[state.ServerID]int{} // open is by narrowness
	for s := range all {
		for _, column := range s.Columns[s.Scheme.Data:] {
			parities[column.Holder]++
		}
		if s.State != state.ReadOnly && wishOf(s) == w {
			open[s.Scheme.Data < schemes[0].Data]++
			for _, column := range s.Columns {
				busy[column.Holder]++
			}
		}
	}
	for i, scheme := range schemes {
		// A narrow set costs space for ever. So a store that is nearly full waits for its vacuums instead.
		if i > 0 && (scheme.Data < data || c.Tight && c.AwaitsVacuums()) {
			break
		}
		// A set stays open while a holder is down, and is used again afterwards. So disks that come and go leave only a few sets.
		holders, tooMany := w.holders(c, scheme, busy, claims), open[i > 0] > 2*WantedSets(c, scheme)
		if tooMany && holders != nil {
			return Opening{}, errors.New("several disks are down or full")
		}
		if o.Reopens = append(o.Reopens, scheme); holders == nil {
			continue
		}
		// Reads leave parity alone, so it goes to the disks that have the least of it.
		slices.SortStableFunc(holders, func(a, b state.ServerID) int { return cmp.Compare(parities[b], parities[a]) })
		o.Fresh = &state.Set{Collection: w.Collection, Placement: w.Placement, Scheme: scheme, State: state.Creating}
		for _, holder := range holders {
			o.Fresh.Columns = append(o.Fresh.Columns, state.Column{Holder: holder, Epoch: 1, Promised: 1})
		}
		return o, nil
	}
	last := o.Reopens[len(o.Reopens)-1]
	return o, fmt.Errorf("%s needs %d disks that are up and upgraded, with free space and several free slots", last, last.Shards())
}

// isOutdone reports whether an open set is narrow, and either takes no puts or can give way to a wider set. It is reopened if it is needed again.
func (f *SetFacts) isOutdone() bool {
	if f.Set.State != state.Writable || f.policy().Mode != state.Auto {
		return false
	}
	w := wishOf(f.Set)
	return slices.ContainsFunc(w.Schemes(f.Cluster, f.All), func(wider state.Scheme) bool {
		return wider.Data > f.Set.Scheme.Data && (!f.Assignable() || w.holders(f.Cluster, wider, nil, f.Claims) != nil)
	})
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
	policy, recorded := f.PolicyIn(f.Set.Collection)
	return !policy.Encodes() || policy.Mode == state.Named && policy.Scheme != f.Set.Scheme, recorded
}

// isSpent reports whether a column will never take a put again.
func (f *SetFacts) isSpent(position int) bool {
	r := f.Recorded(position)
	return r != nil && (r.Column.Phase != wire.ColumnOpen || r.SizeBytes >= f.SizeLimitBytes || r.Causes().Has(wire.ReadOnlyFull))
}

// Assignable reports whether all columns take puts, and are as far apart as the writers have asked.
func (f *SetFacts) Assignable() bool {
	refuses := func(position int) bool {
		r, on := f.Recorded(position), f.holder(position)
		return r == nil || r.ReadOnly || f.isSpent(position) || on.Draining || !takesPutsOf(on, 1, f.Claims)
	}
	breaks, _ := f.breaksPolicy()
	return f.Set.State == state.Writable && !breaks && !f.NoStripes && f.count(refuses) == 0 && f.excess(f.Set.Holders()) == 0
}

// isNearlyFull needs a set whose columns are all reported.
func (f *SetFacts) isNearlyFull() bool {
	return f.count(func(i int) bool { return int64(f.Recorded(i).SizeBytes) > f.holder(i).Free.Volume/4*3 }) > 0
}

// Assign chooses the sets that writers get, among the open sets of one wish. It reports whether no further set is needed. A set that
// is nearly full needs its successor now, so that no writer has to wait for it. The successor gets no stripes before its turn.
func Assign(open []*SetFacts) (sets []*state.Set, enough bool) {
	if open = slices.DeleteFunc(open, func(f *SetFacts) bool { return f.Set == nil || !f.Assignable() }); len(open) == 0 {
		return nil, false
	}
	slices.SortStableFunc(open, func(a, b *SetFacts) int {
		return cmp.Or(cmp.Compare(b.Set.Scheme.Data, a.Set.Scheme.Data), place.FirstIf(a.isNearlyFull(), b.isNearlyFull()))
	})
	wanted, lasting := WantedSets(open[0].Cluster, open[0].Set.Scheme), 0
	for _, f := range open {
		if f.Set.Scheme.Data < open[0].Set.Scheme.Data {
			break
		}
		if sets = append(sets, f.Set); !f.isNearlyFull() {
			lasting++
		}
	}
	if lasting < len(sets) {
		sets = sets[:min(len(sets), wanted)]
	}
	return sets, lasting >= wanted
}

// checkUpgraded refuses new sets while a volume server runs a release up to 0.6.0. The other servers may be enough for a set, but
// the older server could not take a lost column, and the first set ends the masters' way back.
func checkUpgraded(c *Cluster) error {
	for _, s := range c.Servers {
		if s.Presence >= place.Unknown && !s.Columns {
			return fmt.Errorf("the volume server %s is too old for stripes: upgrade it", s.Address)
		}
	}
	return nil
}

// WantsStripes reports whether the settings and the size of the cluster give stripes to any collection with the default replication.
func WantsStripes(c *Cluster, all iter.Seq[*state.Set]) bool {
	return slices.ContainsFunc(slices.AppendSeq([]string{""}, maps.Keys(c.Policies)), func(collection string) bool {
		return SetWish{collection, c.Default}.Schemes(c, all) != nil
	})
}
