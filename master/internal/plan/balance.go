package plan

import (
	"cmp"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
)

// The balance has one goal: the store takes as much data as its disks allow. Each volume needs several disks with space, so the space of a
// new disk in a full store is useless until it has taken over some shards. Shards go to disks with such a surplus, and away from full disks.

// evenEnough is the inverse of the share by which the space of two disks may differ.
const evenEnough = 16

// A ShardMove is a move that the balance wants. For a column, ID is the column's own id, and the number is its position.
type ShardMove struct {
	ID blob.VolumeID
	Move
	From  state.ServerID
	Bytes int64
}

// side is a server as the planned moves leave it.
type side struct {
	*place.Server
	surplus space.Surplus
}

// sides returns the servers that take data, the fullest first.
func (c *Cluster) sides() (sides []side) {
	pool, taking, _ := c.Pool(func(s *place.Server) int64 { return s.Free.Final() })
	if schemes := c.Rule(c.Default).Possible(c.Flag, len(taking)); len(schemes) > 0 {
		for i, surplus := range pool.Surpluses(c.Rule(c.Default).Layout(schemes[0])) {
			sides = append(sides, side{taking[i], surplus})
		}
	}
	slices.SortStableFunc(sides, func(a, b side) int { return cmp.Compare(a.Free.Final(), b.Free.Final()) })
	return sides
}

// gains reports whether the store takes more data after so many bytes have moved.
func gains(from, to side, bytes int64) bool {
	left, right := from.Free.Final(), to.Free.Final()
	if left+bytes > right-bytes || right-left < right/evenEnough {
		return false
	}
	return left < 0 && right >= 2*bytes || to.surplus.Rank(bytes) > from.surplus.Rank(bytes)
}

// Balance rehearses at most so many moves. It uses up the servers' lists of shards, and the facts of the sets.
func (c *Cluster) Balance(lists map[state.ServerID][]wire.Shard, factsOf func(blob.VolumeID) *Facts, sets []*SetFacts, most int) (moves []ShardMove) {
	changed := map[blob.VolumeID]*Facts{}
	moveOne := func(from side, targets []side) bool {
		for len(targets) > 0 && len(lists[from.Name]) > 0 {
			s := lists[from.Name][0]
			lists[from.Name] = lists[from.Name][1:]
			f := changed[blob.VolumeID(s.ID)]
			if f == nil {
				f = factsOf(blob.VolumeID(s.ID))
			}
			for _, to := range slices.Backward(targets) {
				if gains(from, to, s.Bytes) && f.mayBalance(Shard{from.Name, s}, to.Server) {
					f.assume(piece{code: s.Code, number: s.Number, bytes: s.Bytes}, to.Server)
					from.Free, changed[f.ID] = from.Free.With(space.Claim{Takes: -s.Bytes}), f
					moves = append(moves, ShardMove{f.ID, Move{s.Number, to.Name}, from.Name, s.Bytes})
					return true
				}
			}
		}
		return false
	}
	columns := movableColumns(sets)
	moveColumn := func(from side, targets []side) bool {
		for len(targets) > 0 && len(columns[from.Name]) > 0 {
			f := columns[from.Name][0]
			columns[from.Name] = columns[from.Name][1:]
			position, bytes := slices.Index(f.Set.Holders(), from.Name), f.ColumnBytes()
			for _, to := range slices.Backward(targets) {
				if gains(from, to, bytes) && !f.Memory.Avoids(to.Name) && f.mayMove(position, to.Server) {
					f.assume(position, to.Server)
					from.Free = from.Free.With(space.Claim{Takes: -bytes})
					moves = append(moves, ShardMove{f.Set.VolumeID(position), Move{position, to.Name}, from.Name, bytes})
					return true
				}
			}
		}
		return false
	}
	for moved := true; moved && len(moves) < most; {
		sides := c.sides()
		moved = slices.ContainsFunc(sides, func(from side) bool {
			targets := slices.DeleteFunc(slices.Clone(sides), func(to side) bool { return !gains(from, to, 1) })
			return moveOne(from, targets) || moveColumn(from, targets)
		})
	}
	return moves
}

// movableColumns returns the sets that the balance may change, by their holders. A move would close a set that takes puts.
func movableColumns(sets []*SetFacts) map[state.ServerID][]*SetFacts {
	on := map[state.ServerID][]*SetFacts{}
	for _, f := range sets {
		if f.holdsFragments() && !f.Assignable() && !f.MustDissolve() {
			for _, holder := range f.Set.Holders() {
				on[holder] = append(on[holder], f)
			}
		}
	}
	return on
}

// mayBalance reports whether a shard belongs to a volume at rest, and may go to a server.
func (f *Facts) mayBalance(s Shard, to *place.Server) bool {
	code := f.Volume.Coding().Code
	return code.ID == s.Code && s.Number >= 0 && slices.Index(code.Holders, s.On) == s.Number && f.condition(&code, s.Number) == intact &&
		f.all(func(m *Member) bool { return m.Code == code.ID }) && !f.Memory.Avoids(to.Name) && f.mayTake(&code, s.Number, to)
}

// Balances reports whether the masters balance a volume by themselves, now or when it has shards.
func (c *Cluster) Balances(v *state.Volume) bool {
	policy, _ := c.PolicyOf(v)
	return c.Losses > 0 && (policy.Encodes() || v.Coding().Code.ID != 0)
}
