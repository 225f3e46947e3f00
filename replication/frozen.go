package replication

import "errors"

// The only member of a group may be on a disk that can only be read. It is then frozen: it serves reads, appends nothing, and keeps its
// epochs only in memory. It makes a new copy a member, and asks that successor to go on without it.
//
// After a restart, an only member can't know whether it was frozen, and which epochs it has led since its last save. These rules make
// that harmless:
//   - An epoch with a successor never begins. So the successor serves nothing in it, and can be removed without a wait or a record.
//   - The restarted member believes only the masters that it still leads. Another server may remember an epoch that is over.
//   - The restarted member does not lead an epoch with a successor. It asks for the next epoch, which voids its earlier requests.

var errFrozen = errors.New("the only copy is on a disk that can't be written: repair its file system, or save the blobs with volume.export")

// successorLeases is how many leases a successor has to take over. It needs two.
const successorLeases = 4

// Freeze tells the only member that its disk takes no more writes. It does nothing for any other server. Only Restart undoes it.
func (g *Group) Freeze() {
	switch {
	case g.frozen || g.failed:
	case g.mayHaveBeenFrozen():
		g.frozen = true
	case g.stage == active && len(g.members) == 0:
		// The uncommitted end of the log can't be truncated, but no successor may get it. The masters repeat their orders for the learners.
		g.frozen, g.learners, g.proposed = true, nil, g.proposed[:0]
		g.length, g.whole, g.persisted, g.syncTo = g.committed, g.committed, g.committed, g.committed
		clear(g.progress)
	}
}

// mayHaveBeenFrozen reports whether this server has restarted as the only member of a replicated volume, and waits for the masters.
func (g *Group) mayHaveBeenFrozen() bool {
	return g.stage == returning && len(g.members) == 0 && g.durable.Config.Copies > 1
}

// hasSuccessor reports whether this server is frozen in an epoch that must not begin.
func (g *Group) hasSuccessor() bool { return g.frozen && len(g.members) > 0 }

// yield asks the successor to remove this server, which it does when its log is complete. If the successor does not take over, this server
// goes on alone. The masters grant only one of the two requests.
func (g *Group) yield(now Instant) {
	for _, m := range g.members {
		g.send(m.server, Message{Kind: MsgResign, Life: g.leases.life})
	}
	if now-g.since >= successorLeases*g.times.Lease {
		next := g.without(nil)
		next.Members = []Server{g.self}
		g.ask(next, nil, now)
	}
}
