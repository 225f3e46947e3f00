package repair

import (
	"errors"
	"fmt"
	"slices"

	"weed/internal/cluster/space"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// A request asks for the place of one more copy of a volume.
type request struct {
	key    topology.LayoutKey
	others []topology.Location
	bytes  int64
	avoid  func(server string) bool
	// borrows lets the copy use the reserve of a disk, if no disk has other space. frees is what the copy's encoding will give back.
	borrows bool
	frees   int64
}

// mayBorrow reports whether a new copy of a volume may use the reserve of a disk. A repair may, and so may the index of a coded volume,
// which is small.
func mayBorrow(v *state.Volume) bool { return len(v.Members) < v.Copies() || v.Coding().Code.ID != 0 }

// requestFor returns the request for a new copy of a volume beside some others.
func (rp *Controller) requestFor(v *state.Volume, key topology.LayoutKey, others []topology.Location, avoid func(server string) bool) request {
	r := request{key: key, others: others, bytes: int64(copyBytes(rp.term.Tree, v)), avoid: avoid, borrows: mayBorrow(v)}
	if policy, _ := rp.term.ErasurePolicy(); policy.Encodes() {
		r.frees = r.bytes / 2 // no scheme has fewer than two data shards
	}
	return r
}

// reserve is topology.ReserveCopy that knows the claims of other jobs, and the reserves.
func (rp *Controller) reserve(r request) (*topology.Reservation, error) {
	claims, taken, short := rp.term.Ledger.Sum(), map[string]bool{}, false
	for server, claim := range claims { // the topology calls avoid with its lock held
		taken[server] = claim.Takes > 0 && !rp.term.FreeOn(server).With(claim).Takes(r.bytes)
	}
	plan, err := rp.term.Tree.ReserveCopy(r.key, r.others, uint64(r.bytes), func(server string) bool {
		if r.avoid(server) {
			return true
		}
		short = short || taken[server]
		return taken[server]
	})
	if err != nil && r.borrows {
		if plan := rp.inReserve(r, claims); plan != nil {
			return plan, nil
		}
	}
	if errors.Is(err, topology.ErrCannotPlace) && short {
		err = topology.ErrNoRoom
	}
	return plan, err
}

// inReserve chooses a server that is nearly full, and can lend the space for a copy. Such a server may offer no slot, so the plan holds none.
func (rp *Controller) inReserve(r request, claims space.Claims) (plan *topology.Reservation) {
	var most int64
	rp.term.Tree.WalkServers(func(s topology.ServerStatus) {
		free := rp.term.FreeOf(s.Disks).With(claims[s.Name]).With(space.Claim{Frees: r.frees})
		if !s.Heard || !free.Tight() || free.Work <= most || !free.Lends(r.bytes) || rp.term.Tree.Draining(s.Name) || r.avoid(s.Name) {
			return
		}
		if fitting, _, _ := rp.term.Tree.Suits(r.key.Placement, r.others, s.Name); fitting {
			plan, most = &topology.Reservation{Key: r.key, Servers: []*topology.Location{s.Location}}, free.Work
		}
	})
	return plan
}

// Relocate begins to move a member of a coded volume to a server that has so many bytes for a compaction.
func (rp *Controller) Relocate(v *state.Volume, from state.ServerID, workBytes int64) error {
	claims, now, unsuited := rp.term.Ledger.Sum(), rp.term.Now(), tooOldFor(rp.term.Tree, v)
	if unsuited == nil {
		unsuited = map[string]bool{}
	}
	rp.term.Tree.WalkServers(func(s topology.ServerStatus) {
		server := state.ServerID(s.Name)
		if !rp.term.FreeOf(s.Disks).With(claims[s.Name]).Passes(workBytes) || slices.Contains(v.Members, server) ||
			rp.term.HasCopy(v.ID, s.Name) || rp.Copies.Avoids(v.ID, server, now) {
			unsuited[s.Name] = true
		}
	})
	plan, err := rp.reserve(rp.requestFor(v, node.GroupOf(v).Key, rp.term.PlacesOf(v, from), func(server string) bool { return unsuited[server] }))
	if err != nil {
		return fmt.Errorf("no server with that space may hold the index: %w", err)
	}
	rp.startJob(&Job{ID: v.ID, To: state.ServerID(plan.Servers[0].Name), from: from, Why: forSpread, plan: plan})
	return nil
}
