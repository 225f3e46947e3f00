package plan

import (
	"cmp"
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/text/amount"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// This file says whether a set still fits its cluster, and where its data goes if it does not.

// request asks for the places of the set's columns, or of the volumes that follow them.
func (f *SetFacts) request() *place.Request {
	r := f.Rule(f.Set.Placement).Request(f.Server(cmp.Or(f.Set.Holders()...)).DataCenter, f.Memory.failed)
	r.Space = func(s *place.Server) int64 { return f.free(s).Final() }
	return r
}

func (f *SetFacts) policy() state.Policy {
	policy, _ := f.PolicyIn(f.Set.Collection)
	return policy
}

// movesSuffice reports whether the set's scheme has enough servers, if these had the space. A holder that has failed counts, because it
// is far cheaper to replace a disk than to store all data again.
func (f *SetFacts) movesSuffice() bool {
	holders, r := f.Set.Holders(), f.request()
	return r.SpreadAnywhere(f.Set.Scheme, func(s *place.Server) bool {
		return !s.Replaced && (slices.Contains(holders, s.Name) || r.Offers(s) && !s.IsBroken())
	}) != nil
}

// mayDissolve reports whether the policy allows a form for which there are enough servers.
func (f *SetFacts) mayDissolve() bool {
	if f.policy().Mode == state.Copies { // the twins need their servers beside the column's holder
		return len(f.request().Offered()) > f.Set.Placement.Copies()
	}
	return f.request().Allows(f.policy())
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

// placeTwins chooses m+1 servers, so that the volume survives as many losses as its set. It takes fewer only if the servers are too few, if
// the operator has asked for copies, or if space is lacking and the next code has less parity anyway. It never takes fewer than the replication.
// Twins use the reserve like a vacuum, but only while no other volume waits for its encoding.
func (f *SetFacts) placeTwins(position int) (state.Twins, error) {
	r, bytes, keepsCopies := f.request(), f.ColumnBytes(), f.policy().Mode == state.Copies
	servers := place.Where(r.Offered(), func(s *place.Server) bool {
		isHolder := s == f.holder(position) && f.isReported(position)
		return takesColumn(s) && !s.IsBroken() && !isHolder && f.volumeAt(position).OrphanOn(s.Name) == nil
	})
	hasOlder := func(s *place.Server) bool {
		return slices.ContainsFunc(f.formers(position), func(r *topology.Column) bool { return r.Server == string(s.Name) })
	}
	slices.SortStableFunc(servers, func(a, b *place.Server) int {
		return cmp.Or(cmp.Compare(r.Failed[a.Name], r.Failed[b.Name]), place.FirstIf(hasOlder(a), hasOlder(b)), cmp.Compare(f.free(b).Work, f.free(a).Work))
	})
	hasSpace := func(s *place.Server) bool {
		free := f.free(s)
		return s.FreeSlots > 0 && free.Takes(bytes) || !keepsCopies && f.Waiting == 0 && free.Tight() && free.Passes(bytes)
	}
	fewest := max(f.Set.Placement.Copies(), 2)
	copies := fewest
	if !keepsCopies {
		copies = max(fewest, f.Set.Scheme.Parity+1)
	}
	for ; copies >= fewest; copies-- {
		p, ok := f.Set.Placement, true
		if copies > p.Copies() {
			p, ok = r.Raised(copies)
		}
		if !ok || f.GroupFor(p, servers) == nil {
			continue
		}
		if members := f.GroupFor(p, place.Where(servers, hasSpace)); members != nil {
			return state.Twins{Position: position, Placement: p, Members: members}, nil
		}
		if f.Waiting > 0 || copies <= f.nextParity()+1 {
			break
		}
	}
	return state.Twins{}, fmt.Errorf("its large objects need another scheme, and for that %d more disks that are up, each with a free slot and %s of "+
		"free space. Add or replace a disk, or delete data", max(copies, fewest), amount.Bytes(uint64(bytes)))
}

// nextParity returns the parity of the scheme that the set's volumes get on these servers. Without such a scheme, it returns the set's parity.
func (f *SetFacts) nextParity() int {
	r := f.request()
	for _, scheme := range r.Schemes(f.policy()) {
		if r.HasServersFor(scheme) {
			return scheme.Parity
		}
	}
	return f.Set.Scheme.Parity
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
