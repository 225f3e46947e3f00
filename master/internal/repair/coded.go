package repair

import (
	"slices"
	"time"

	"weed/master/internal/async"
	"weed/master/state"
	"weed/topology"
)

// copyBytes returns the space that another copy of a volume needs. A coded copy has only the index and the tail of the log.
func copyBytes(tree *topology.Tree, v *state.Volume) uint64 {
	p := tree.Presence(v.ID, string(v.Primary))
	return p.SizeBytes - p.ShardedBytes
}

// tooOldFor returns the servers that should not become members of a volume, because they can't hold a coded copy. It returns none if
// there is no other server.
func tooOldFor(tree *topology.Tree, v *state.Volume) map[string]bool {
	if v.Coding().Code.ID == 0 {
		return nil
	}
	old, others := map[string]bool{}, false
	tree.WalkServers(func(s topology.ServerStatus) {
		if !s.Codes {
			old[s.Name] = true
		} else if !slices.Contains(v.Members, state.ServerID(s.Name)) {
			others = true
		}
	})
	if !others {
		return nil
	}
	return old
}

// Allowance lets the rebuilding of shards share the capacity and the delay of repairs.
type Allowance struct{ rp *Controller }

// Borrow takes replication capacity for work that reads so many bytes, and writes to a server. It returns false if that capacity is
// not free. Otherwise the caller must call release.
func (a Allowance) Borrow(to state.ServerID, bytes uint64) (release func(), ok bool) {
	rp, work := a.rp, &Job{To: to, units: CopyUnits}
	if bytes <= littleBytes {
		work.units = 1
	}
	if !rp.Copies.hasCapacity(work.units) || rp.Copies.Busy(to, work.units) {
		return nil, false
	}
	add := func(sign int) {
		rp.Copies.mu.Lock()
		defer rp.Copies.mu.Unlock()
		rp.Copies.load.add(work, sign)
	}
	add(1)
	return func() {
		add(-1)
		async.Kick(rp.Copies.Due)
	}, true
}

// IsOverdue reports whether something that has been missing since a time is to be replaced now.
func (a Allowance) IsOverdue(since time.Time) bool { return !since.After(a.rp.repairsDue()) }
