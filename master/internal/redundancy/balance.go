package redundancy

import (
	"slices"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/internal/plan"
	"weed/master/state"
)

const (
	maxMoves = 10_000 // of one plan
	// balancerRestPulses is the pause after a plan without a move. A plan may look at all shards.
	balancerRestPulses = 6
	// planLife is when a plan is made again, because clients have changed the free space.
	planLife = 30 * time.Minute
)

// planBalance returns the moves after which the store takes the most data.
func (c *Controller) planBalance(servers *plan.Cluster) []plan.ShardMove {
	lists, claims := map[state.ServerID][]wire.Shard{}, c.term.Ledger.Sum()
	for _, s := range servers.Rehearse().Servers {
		lists[s.Name], s.Free = c.inventory.on(s.Name), s.Free.With(claims[string(s.Name)])
	}
	return servers.Balance(lists, func(id blob.VolumeID) *plan.Facts { f, _ := c.forRehearsal(servers, id); return f }, c.Sets.forRehearsal(servers), maxMoves)
}

// ShardMoves returns that plan for an operator. It is empty if the masters follow it by themselves: two hands would move too much.
func (c *Controller) ShardMoves() []client.ShardMove {
	moves := []client.ShardMove{}
	if servers := c.look(); servers.Losses == 0 {
		for _, m := range c.planBalance(servers) {
			moves = append(moves, client.ShardMove{VolumeID: uint32(m.ID), Shard: m.Number, From: c.term.AddressOf(m.From), To: c.term.AddressOf(m.To)})
		}
	}
	return moves
}

// CopyMoves returns the moves that even out the slots, apart from the volumes that the masters balance as shards.
func (c *Controller) CopyMoves() []client.Move {
	moves, servers := []client.Move{}, c.look()
	for _, m := range c.term.Tree.Balance(maxMoves) {
		if v, ok := c.term.Machine.Volume(m.ID); ok && !servers.Balances(v) {
			moves = append(moves, client.Move{VolumeID: uint32(m.ID), From: m.From, To: m.To})
		}
	}
	return moves
}

// balancer marks the shards of the plan as leaving, a few at a time, in a store that is to survive losses. Controller.mu guards it.
type balancer struct {
	c               *Controller
	planned, marked []plan.ShardMove
	servers         []*place.Server // for which the plan was made
	until           time.Time
	waits           bool // for repairs and drains
}

// isOutdated reports whether the plan has to be made again.
func (b *balancer) isOutdated(servers *plan.Cluster) bool {
	return !servers.Now.Before(b.until) || !slices.EqualFunc(servers.Servers, b.servers, (*place.Server).Resembles)
}

// review makes a plan when the moves of the last plan have ended.
func (b *balancer) review() {
	c := b.c
	if c.term.Losses() == 0 {
		return
	}
	sum := c.Summary()
	c.mu.Lock()
	servers := c.survey()
	b.waits = sum.advancing[wire.WorkRepair] || sum.advancing[wire.WorkDrain] || servers.Blind || servers.Growing
	due := !b.waits && len(b.marked) == 0 && b.isOutdated(servers)
	if c.mu.Unlock(); !due {
		return
	}
	moves := c.planBalance(servers)
	c.mu.Lock()
	defer c.mu.Unlock()
	if b.planned, b.servers, b.until = moves, servers.Servers, servers.Now.Add(balancerRestPulses*servers.Pulse); len(moves) > 0 {
		b.until = servers.Now.Add(planLife)
		c.touch()
	}
}

// mark ends a round.
func (b *balancer) mark(servers *plan.Cluster) {
	view := b.c.term.Machine.View()
	b.marked = slices.DeleteFunc(b.marked, func(m plan.ShardMove) bool { return !b.c.find(keyOf(view, m.ID)).isBusy() })
	for len(b.planned) > 0 && !b.waits && !b.isOutdated(servers) && len(b.marked) < servers.MostExpanded() {
		m := b.planned[0]
		if b.c.find(keyOf(view, m.ID)).isBusy() {
			return
		}
		b.c.mark(keyOf(view, m.ID), m.Move)
		if b.planned, b.marked = b.planned[1:], append(b.marked, m); len(b.planned) == 0 {
			b.until = servers.Now.Add(2 * servers.Pulse) // the disks report their space first
		}
	}
}

func (b *balancer) leftBytes() (sum uint64) {
	for _, m := range slices.Concat(b.marked, b.planned) {
		sum += uint64(m.Bytes)
	}
	return sum
}
