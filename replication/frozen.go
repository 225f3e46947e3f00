package replication

import "errors"

// The only member of a group may be on a disk that can only be read. It can't save an epoch, so it can't lead a group with a new
// member. Instead it fills a learner, its successor, and asks for an epoch that the successor leads.

var errFrozen = errors.New("the only copy is on a disk that can't be written: repair its file system, or save the blobs with volume.export")

// frost says how far such a member is.
type frost uint8

const (
	unfrozen frost = iota
	frozen         // it serves reads and fills learners, and commits nothing more
	yielded        // it has asked for a successor, and serves nothing
)

// Freeze tells the only member that its disk takes no more writes. It does nothing for any other server. Only Restart undoes it.
func (g *Group) Freeze() {
	if g.frost != unfrozen || g.role != Primary || g.stage != active || g.failed || len(g.members) > 0 {
		return
	}
	// The uncommitted end of the log can't be truncated, but no successor may get it. The masters repeat their orders for the learners.
	g.frost, g.learners, g.proposed = frozen, nil, g.proposed[:0]
	g.length, g.whole, g.persisted, g.syncTo = g.committed, g.committed, g.committed, g.committed
	clear(g.progress)
}

// yield asks for an epoch that is led by a learner with the whole log.
//
// Reads end first, because the successor will remove this server, and has promised it nothing. The request needs no record on the disk:
// after a restart this server needs the same next epoch, and the masters grant only one of the two requests.
func (g *Group) yield(now Instant) {
	for _, s := range g.learners {
		if p := g.progress[s]; p != nil && p.phase == shipping && p.maySucceed && p.acked == g.length && p.known >= g.length {
			g.frost = yielded
			next := g.without(nil)
			next.Primary, next.Members = s, append(next.Members, s)
			g.ask(next, nil, now)
			return
		}
	}
}

// succeeds reports whether a configuration makes this learner a successor, and it still has all that the primary has committed.
// A learner that has restarted or lost its log since does not lead. The former primary then takes over when its disk works again.
func (g *Group) succeeds(next *Config) bool {
	old := &g.durable.Config
	named := g.role == Outside && next.Primary == g.self && next.Epoch == old.Epoch+1 && len(old.Members) == 1 && next.Has(old.Primary)
	return named && g.aligned && g.begun && !g.failed && min(g.persisted, g.whole) >= max(g.told, g.serveFrom)
}
