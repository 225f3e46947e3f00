package plan

import (
	"cmp"
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/text/amount"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// This file says whether a set still fits its cluster, and where its data goes if it does not.

// heir returns the facts of a volume without pieces that has the set's collection, replication and data center.
func (f *SetFacts) heir() *Facts {
	v := f.placer(f.Set.Placement, f.Memory.avoid)
	v.Volume.Collection, v.Volume.Primary = f.Set.Collection, cmp.Or(f.Set.Holders()...)
	return v
}

func (f *SetFacts) policy() state.Policy {
	policy, _ := SetWish{Collection: f.Set.Collection}.policy(f.Cluster)
	return policy
}

// movesSuffice reports whether the set's scheme has enough servers, if these had the space. A holder that has failed counts, because it
// is far cheaper to replace a disk than to store all data again.
func (f *SetFacts) movesSuffice() bool {
	holders, v := f.Set.Holders(), f.heir()
	return SetWish{Placement: f.Set.Placement}.spread(f.Cluster, f.Set.Scheme, nil, func(s *Server) bool {
		return !s.Replaced && (slices.Contains(holders, s.Name) || v.offers(s) && !s.isBroken())
	}) != nil
}

// mayDissolve reports whether the policy allows a form for which there are enough servers.
func (f *SetFacts) mayDissolve() bool {
	if f.policy().Mode == state.Copies { // the twins need their servers beside the column's holder
		return len(f.heir().offered(func(*Server) bool { return true })) > f.Set.Placement.Copies()
	}
	return f.heir().mayNarrow()
}

// MustDissolve reports whether a set dissolves, or is going to.
func (f *SetFacts) MustDissolve() bool {
	breaks, recorded := f.breaksPolicy()
	switch mode := f.policy().Mode; {
	case f.Set.Dissolves(), mode == state.Copies:
		return true
	case breaks && recorded && mode == state.Named:
		return f.mayDissolve()
	}
	drains := f.count(func(i int) bool { return f.holder(i).Draining && !f.holder(i).Paused }) > 0
	return (drains || f.excess(f.Set.Holders()) > 0) && !f.movesSuffice() && f.mayDissolve()
}

// IsMisplaced reports whether a set has yet to move or to dissolve for its replication.
func (f *SetFacts) IsMisplaced() bool { return f.Set.Dissolves() || f.excess(f.Set.Holders()) > 0 }

// DataBytes returns the live data that is still in columns.
func (f *SetFacts) DataBytes() uint64 {
	return uint64(f.ColumnBytes()) * uint64(f.Set.Scheme.Data-f.count(f.isOrdinary))
}

// dissolveRate is the bytes per second that an estimate assumes for each column that dissolves. It is half the rate that the pace of writers
// assumes for an encoding, because the copies come first.
const dissolveRate = 10 << 20

// CountDissolving adds a set to a sum if it has stripes, and must dissolve.
func (f *SetFacts) CountDissolving(sum *wire.Dissolving) {
	if f.holdsFragments() && f.MustDissolve() {
		sum.Sets, sum.Bytes, sum.Seconds = sum.Sets+1, sum.Bytes+f.DataBytes(), sum.Seconds+f.dissolveSeconds()
	}
}

// dissolveSeconds adds a heartbeat interval for the steps of each column.
func (f *SetFacts) dissolveSeconds() int64 {
	return int64(f.DataBytes())/(dissolveRate*int64(f.MostExpanded())) + int64(f.Set.Scheme.Data)*max(int64(f.Pulse.Seconds()), 1)
}

// lacksToDissolve returns the disk space that is missing to store the data of a set in its next form, or 0.
func (f *SetFacts) lacksToDissolve() uint64 {
	c, u := *f.Cluster, &future{to: f.Set.Placement}
	if c.Flag = f.policy(); c.Flag.Mode == state.Off { // as after the vacuum of a coded volume
		c.Flag.Mode = state.Auto
	}
	if u.open(&c); u.account.Disks == 0 { // the servers do not report their space
		return 0
	}
	u.countSet(f)
	return u.lacking(0)
}

// placeTwins chooses m+1 servers, so that the volume survives as many losses as its set. It takes fewer only if the servers are too few, or
// if the operator has asked for copies. Twins use the reserve like a vacuum, but only while no other volume waits for its encoding.
func (f *SetFacts) placeTwins(position int) (state.Twins, error) {
	v, bytes, keepsCopies := f.heir(), f.ColumnBytes(), f.policy().Mode == state.Copies
	servers := v.offered(func(s *Server) bool {
		isHolder := s == f.holder(position) && f.isReported(position)
		return takesColumn(s) && !s.isBroken() && !isHolder && f.volumeAt(position).OrphanOn(s.Name) == nil
	})
	hasOlder := func(s *Server) bool {
		return slices.ContainsFunc(f.formers(position), func(r *topology.Column) bool { return r.Server == string(s.Name) })
	}
	slices.SortStableFunc(servers, func(a, b *Server) int {
		return cmp.Or(firstIf(!f.Memory.Avoids(a.Name), !f.Memory.Avoids(b.Name)), firstIf(hasOlder(a), hasOlder(b)), cmp.Compare(f.free(b).Work, f.free(a).Work))
	})
	hasSpace := func(s *Server) bool {
		free := f.free(s)
		return s.FreeSlots > 0 && free.Takes(bytes) || !keepsCopies && f.Expanded == 0 && free.Tight() && free.Passes(bytes)
	}
	fewest := max(f.Set.Placement.Copies(), 2)
	copies := fewest
	if !keepsCopies {
		copies = max(fewest, f.Set.Scheme.Parity+1)
	}
	for ; copies >= fewest; copies-- {
		p, ok := f.Set.Placement, true
		if copies > p.Copies() {
			p, ok = v.raised(copies)
		}
		if !ok || groupFor(v, p, servers) == nil {
			continue
		}
		if members := groupFor(v, p, slices.DeleteFunc(servers, func(s *Server) bool { return !hasSpace(s) })); members != nil {
			return state.Twins{Position: position, Placement: p, Members: members}, nil
		}
		break
	}
	return state.Twins{}, fmt.Errorf("its large objects need another scheme, and for that %d more disks that are up, each with a free slot and %s of "+
		"free space. Add or replace a disk, or delete data", max(copies, fewest), amount.Bytes(uint64(bytes)))
}

// groupFor returns the first of some servers that hold a placement, or nil.
func groupFor(v *Facts, p blob.Placement, servers []*Server) []state.ServerID {
	for _, first := range servers {
		members, w := []state.ServerID(nil), wish{spread: p}
		for next := []*Server{first}; next != nil; next = v.fitting(w, servers, func(s *Server) bool { return !slices.Contains(members, s.Name) }) {
			if members, w.beside = append(members, next[0].Name), append(w.beside, next[0].location()); len(members) == p.Copies() {
				return members
			}
		}
	}
	return nil
}

// RehearsePlacement gives the facts another replication. The error is ErrRefused if neither moves nor another scheme can satisfy it.
func (f *SetFacts) RehearsePlacement(p blob.Placement) error {
	// New stripes may get another scheme now, so the set is closed.
	f.Set = f.Set.In(state.ReadOnly)
	if f.Set.Placement = p; !f.IsMisplaced() || !f.holdsFragments() && f.count(f.isReported) > 0 || f.movesSuffice() || f.mayDissolve() {
		return nil
	}
	return fmt.Errorf("%w: large objects are stored in stripes of %s, such as in volume %d, and no scheme for the replication %s fits these servers. "+
		"Add disks or machines. Nothing was changed", node.ErrRefused, f.Set.Scheme, f.First, p)
}
