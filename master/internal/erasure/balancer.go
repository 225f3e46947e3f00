package erasure

import (
	"cmp"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/state"
)

// balancer moves shards in a store that is to survive losses, if that lets the store take more data.
//
// Each volume needs several disks with space. So the space of a new disk in a full store is useless until it has taken over some shards.
// The balancer moves shards only to disks with such a surplus, and away from full disks. It needs Controller.mu.
type balancer struct {
	c         *Controller
	moving    map[blob.VolumeID]struct{}
	restUntil time.Time // after a search that has found no move
	disks     int       // that worked at that time
}

const (
	// balancerRestPulses is the pause after a search that has found no move. A search may look at all shards.
	balancerRestPulses = 6
	// movesPerTarget lets a disk work on one move while the other move waits.
	movesPerTarget = 2
	// evenEnough is the inverse of the share by which the space of two disks may differ.
	evenEnough = 16
)

// side is a server as the planned moves leave it.
type side struct {
	*server
	final    int64
	surplus  space.Surplus
	arriving int
}

// plan begins moves. Repairs come first, and the moves run in the lowest class, behind clients.
func (b *balancer) plan(servers *cluster) {
	b.prune(servers)
	if !servers.promises || servers.growing || b.repairsRun() || len(b.moving) >= servers.mostExpanded() {
		return
	}
	if servers.now.Before(b.restUntil) && servers.disks == b.disks {
		return
	}
	sides := b.sides(servers)
	for len(b.moving) < servers.mostExpanded() && b.beginMove(servers, sides) {
	}
	listed := !slices.ContainsFunc(sides, func(s *side) bool { return s.presence == unknown })
	if len(b.moving) == 0 && listed {
		b.restUntil, b.disks = servers.now.Add(balancerRestPulses*b.c.term.Cfg.Pulse), servers.disks
	}
}

// prune forgets the moves that have ended, and gives up those that can't go on.
func (b *balancer) prune(servers *cluster) {
	for id := range b.moving {
		w := b.c.volumes[id]
		if w != nil && w.memory.move != nil && w.doing == "" && servers.server(w.memory.move.to).presence != unknown {
			if f := b.c.gather(servers, id); f.volume == nil || f.volume.Coding().Code.ID == 0 ||
				f.movedTo(new(f.volume.Coding().Code), w.memory.move.number) == nil {
				w.memory.move = nil
			}
		}
		if w == nil || w.memory.move == nil {
			delete(b.moving, id)
		}
	}
}

func (b *balancer) repairsRun() bool {
	for _, waiting := range b.c.backlog {
		if waiting.kind == wire.WorkRepair && waiting.stuck == "" {
			return true
		}
	}
	return b.c.repair.Copies.Count() > 0
}

// sides returns the servers that take data.
func (b *balancer) sides(servers *cluster) (sides []*side) {
	p, claims := b.c.term.DefaultPlacement(), b.c.term.Ledger.Sum()
	finalBytes := func(s *server) int64 { return s.free.With(claims[string(s.name)]).Final() }
	pool, taking, _ := servers.pool(finalBytes)
	schemes := servers.schemesFor(p)
	first := slices.IndexFunc(schemes, func(s state.Scheme) bool { return s.Shards() <= len(taking) })
	if first < 0 {
		return nil
	}
	for i, surplus := range pool.Surpluses(servers.layoutOf(schemes[first], p)) {
		sides = append(sides, &side{server: taking[i], final: finalBytes(taking[i]), surplus: surplus})
	}
	for id := range b.moving {
		f := b.c.gather(servers, id)
		if f.volume == nil || f.memory.move.number >= len(f.volume.Coding().Code.Holders) {
			continue
		}
		code := f.volume.Coding().Code
		for _, s := range sides {
			switch s.name {
			case code.Holders[f.memory.move.number]:
				s.final += int64(f.shardBytes(&code))
			case f.memory.move.to:
				s.arriving++
			}
		}
	}
	return sides
}

// beginMove begins a move from the fullest server that has one. It returns false if there is none.
func (b *balancer) beginMove(servers *cluster, sides []*side) bool {
	slices.SortStableFunc(sides, func(a, b *side) int { return cmp.Compare(a.final, b.final) })
	for i, from := range sides {
		targets := slices.DeleteFunc(slices.Clone(sides[i+1:]), func(to *side) bool { return to.arriving >= movesPerTarget || !gains(from, to, 1) })
		if len(targets) == 0 {
			continue
		}
		for _, s := range b.c.inventory.on(from.name) {
			for _, to := range slices.Backward(targets) {
				if gains(from, to, s.Bytes) && b.mayMove(servers, s, from.name, to.server) {
					id := blob.VolumeID(s.ID)
					b.c.workOf(id).memory.move, b.moving[id] = &move{s.Number, to.name}, struct{}{}
					from.final, to.final, to.arriving = from.final+s.Bytes, to.final-s.Bytes, to.arriving+1
					b.c.touch(id)
					return true
				}
			}
		}
	}
	return false
}

// gains reports whether the store takes more data after so many bytes have moved.
func gains(from, to *side, bytes int64) bool {
	if from.final+bytes > to.final-bytes || to.final-from.final < to.final/evenEnough {
		return false
	}
	return from.final < 0 && to.final >= 2*bytes || to.surplus.Rank(bytes) > from.surplus.Rank(bytes)
}

// mayMove reports whether a shard belongs to a volume at rest, and may go to a server.
func (b *balancer) mayMove(servers *cluster, s wire.Shard, from state.ServerID, to *server) bool {
	id := blob.VolumeID(s.ID)
	v, ok := b.c.term.Machine.Volume(id)
	if !ok {
		return false
	}
	code := v.Coding().Code
	if code.ID != s.Code || slices.Index(code.Holders, from) != s.Number || slices.Contains(code.Holders, to.name) {
		return false
	}
	if w := b.c.volumes[id]; w != nil && (w.doing != "" || w.memory.move != nil || slices.Contains(w.memory.avoid, to.name)) {
		return false
	}
	f := b.c.gather(servers, id)
	return f.volume == v && f.condition(&code, s.Number) == intact && f.all(func(m *member) bool { return m.Code == code.ID }) &&
		f.mayTake(&code, s.Number, to)
}
