package erasure

import (
	"cmp"
	"maps"
	"slices"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

// load is the shards of a server in a plan.
type load struct {
	*server
	slots  int
	bytes  int64
	shards []wire.Shard // those that the plan has not tried yet, the largest first
}

// with returns the bytes of shards for each slot, if so many bytes are added.
func (l *load) with(bytes int64) float64 { return float64(l.bytes+bytes) / float64(l.slots) }

// Balance plans moves after which the servers hold shards in proportion to their slots. It moves nothing.
func (c *Controller) Balance(most int) []client.ShardMove {
	servers := c.look()
	var loads []*load
	c.term.Tree.Walk(func(s topology.ServerStatus) {
		if at := servers.server(state.ServerID(s.Name)); at.presence == ready && !at.draining && s.Max > 0 {
			loads = append(loads, &load{server: at, slots: s.Max})
		}
	})
	for _, l := range loads {
		_, l.bytes = c.ShardsOn(l.name)
		l.shards = slices.SortedFunc(slices.Values(c.inventory.on(l.name)), func(a, b wire.Shard) int {
			return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.ID, b.ID))
		})
	}
	moves := []client.ShardMove{}
	planned := map[uint32]map[int]state.ServerID{} // new holders by volume and shard
	for len(moves) < most {
		slices.SortStableFunc(loads, func(a, b *load) int { return cmp.Compare(b.with(0), a.with(0)) })
		i := slices.IndexFunc(loads, func(l *load) bool { return len(l.shards) > 0 })
		if i < 0 {
			break
		}
		from := loads[i]
		for len(from.shards) > 0 {
			s := from.shards[0]
			from.shards = from.shards[1:]
			if to := c.lighter(servers, from, s, loads[i+1:], planned[s.ID]); to != nil {
				from.bytes, to.bytes, to.free = from.bytes-s.Bytes, to.bytes+s.Bytes, to.free.With(space.Claim{Takes: s.Bytes})
				holders := map[int]state.ServerID{s.Number: to.name}
				maps.Copy(holders, planned[s.ID])
				planned[s.ID] = holders
				moves = append(moves, client.ShardMove{VolumeID: s.ID, Shard: s.Number, From: from.address, To: to.address})
				break
			}
		}
	}
	return moves
}

// lighter returns the emptiest server that may take a shard and then still holds less than from does now, or nil. among has the
// fullest server first.
func (c *Controller) lighter(servers *cluster, from *load, s wire.Shard, among []*load, planned map[int]state.ServerID) *load {
	// The shards of a volume differ a little in size. Such a difference is not worth a move.
	gains := func(to *load) bool { return to.with(s.Bytes+s.Bytes/4) < from.with(0) }
	if !slices.ContainsFunc(among, gains) {
		return nil
	}
	f := c.inspect(servers, blob.VolumeID(s.ID))
	if f.volume == nil {
		return nil
	}
	code := f.volume.Coding().Code
	if code.ID != s.Code || slices.Index(code.Holders, from.name) != s.Number || newCoded(&decision{facts: f, record: f.volume.Coding()}).count(intact) < len(code.Holders) {
		return nil // an orphan shard is deleted anyway, and a rebuild comes first
	}
	code.Holders = slices.Clone(code.Holders)
	for number, holder := range planned {
		code.Holders[number] = holder
	}
	for _, to := range slices.Backward(among) {
		if gains(to) && f.mayTake(&code, s.Number, to.server) {
			return to
		}
	}
	return nil
}
