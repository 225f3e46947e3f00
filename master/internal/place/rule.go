package place

import (
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/master/state"
)

// UsualPieces is the size of buffers on the stack. It is no limit.
const UsualPieces = 16

// usualSchemes are those that auto tries first, in this order.
var usualSchemes = []state.Scheme{{Data: 6, Parity: 2}, {Data: 4, Parity: 2}, {Data: 3, Parity: 1}, {Data: 2, Parity: 1}}

// widestScheme is for a cluster that is to survive two losses, and has wideFrom disks or machines. Each volume then skips two of them, so
// the cluster heals two losses by itself.
var widestScheme = state.Scheme{Data: 10, Parity: 2}

const wideFrom = 14

// A Rule is what a replication demands of shards and columns. The replication xyz survives the loss of x data centers, of x+y racks, or of
// x+y+z servers or machines.
type Rule struct {
	*Map
	Asked blob.Placement
}

// Rule returns the rule of a replication.
func (m *Map) Rule(asked blob.Placement) Rule { return Rule{m, asked} }

// Schemes returns the schemes that a policy tries, in order. For auto, other schemes follow the usual schemes only if they take less space
// than the copies.
func (r Rule) Schemes(policy state.Policy) []state.Scheme {
	if policy.Mode == state.Named {
		return []state.Scheme{policy.Scheme}
	}
	schemes, copies := slices.Clone(usualSchemes), r.Asked.Copies()
	if r.Wide && r.Units() >= wideFrom {
		schemes = slices.Insert(schemes, 0, widestScheme)
	}
	for parity := max(2, copies-1); parity <= copies+1; parity++ {
		for data := max(6, parity); data >= parity; data-- {
			if s := (state.Scheme{Data: data, Parity: parity}); s.Check() == nil && s.Shards() < data*copies && !slices.Contains(schemes, s) {
				schemes = append(schemes, s)
			}
		}
	}
	return slices.DeleteFunc(schemes, func(s state.Scheme) bool { return s.Parity < copies-1 })
}

// Before returns the schemes that auto prefers to another scheme.
func (r Rule) Before(scheme state.Scheme) []state.Scheme {
	schemes := r.Schemes(state.Policy{Mode: state.Auto})
	return schemes[:max(slices.Index(schemes, scheme), 0)]
}

// Narrowed returns a scheme, and then the schemes with the same parity and less data, as long as they take less space than the copies.
func (r Rule) Narrowed(s state.Scheme) []state.Scheme {
	schemes := []state.Scheme{s}
	for s.Data--; s.Check() == nil && s.Shards() < s.Data*r.Asked.Copies(); s.Data-- {
		schemes = append(schemes, s)
	}
	return schemes
}

// Possible returns the schemes of a policy that have enough parity, and for which the machines and so many servers suffice.
func (r Rule) Possible(policy state.Policy, servers int) []state.Scheme {
	return slices.DeleteFunc(r.Schemes(policy), func(s state.Scheme) bool {
		return s.Shards() > servers || s.Parity < r.Asked.Copies()-1 || r.Outgrown(s)
	})
}

// Excess returns how many pieces too many are lost in the failures that the replication survives.
func (r Rule) Excess(scheme state.Scheme, holders []state.ServerID) int {
	over := func(shards map[Site]int, places uint8) int {
		counts := slices.Sorted(maps.Values(shards))
		sum := 0
		for _, n := range counts[max(0, len(counts)-int(places)):] {
			sum += n
		}
		return max(0, sum-scheme.Parity)
	}
	excess := max(0, r.Asked.Copies()-1-scheme.Parity) + r.machineExcess(scheme, holders)
	if r.Asked.DataCenters+r.Asked.Racks == 0 { // the usual case, and each decision comes here many times
		return excess
	}
	centers, racks := r.tally(holders)
	return excess + over(centers, r.Asked.DataCenters) + over(racks, r.Asked.DataCenters+r.Asked.Racks)
}

// machineExcess returns how many shards too many are lost with as many machines as the copies of a placement survive.
func (r Rule) machineExcess(scheme state.Scheme, holders []state.ServerID) (excess int) {
	losses := r.Machines.Survived(r.Asked)
	if losses == 0 {
		return 0
	}
	servers := make([]*Server, 0, UsualPieces)
	for _, name := range holders {
		if name != "" {
			servers = append(servers, r.Server(name))
		}
	}
	// The other groups of machines count too. Otherwise no single move would help when two machines hold too many.
	for group := range slices.Chunk(fullestFirst(make([]int, 0, UsualPieces), servers), losses) {
		lost := 0
		for _, shards := range group {
			lost += shards
		}
		excess += max(0, lost-scheme.Parity)
	}
	return excess
}

// Outgrown reports whether the machines are too few for a scheme, wherever its shards are.
func (r Rule) Outgrown(scheme state.Scheme) bool {
	losses := r.Machines.Survived(r.Asked)
	return losses > 0 && scheme.Shards()*losses > r.Machines.All()*scheme.Parity
}

// machinesMayHold is a quick test that some servers are on enough machines for a scheme. It is false only if no placement exists.
func (r Rule) machinesMayHold(scheme state.Scheme, servers []*Server) bool {
	losses := r.Machines.Survived(r.Asked)
	if losses == 0 {
		return true
	}
	places, held := 0, map[Machine]int{}
	for _, s := range servers {
		if held[s.MachineOf()]++; held[s.MachineOf()] <= scheme.Parity-(losses-1) {
			places++
		}
	}
	return places >= scheme.Shards()
}

// Layout returns how the shards of a scheme may be placed.
func (r Rule) Layout(scheme state.Scheme) space.Layout {
	l := space.Layout{Pieces: scheme.Shards(), Data: scheme.Data, PerMachine: scheme.Shards()}
	if losses := r.Machines.Survived(r.Asked); losses > 0 {
		l.PerMachine = scheme.Parity / losses
	}
	return l
}
