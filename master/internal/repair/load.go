package repair

import (
	"weed/master/state"
	"weed/topology"
)

// All replication jobs share one capacity, so that they overload neither the servers nor the network. It is counted in units. A copy that
// lacks at most littleBytes is soon up to date, and takes one unit.
const (
	littleBytes = 64 << 20
	CopyUnits   = 16 // for a copy that lacks more
	// serverUnits bounds the jobs that read from one server or write to it.
	serverUnits = 2 * CopyUnits
	// FewestUnits is the capacity of a small cluster. A large cluster has one full copy for every serversForACopy servers.
	FewestUnits     = 4 * CopyUnits
	serversForACopy = 20
	maxJobs         = 512 // of any size, because each job takes a step per heartbeat interval
)

// load is the capacity that open replication jobs take. Jobs.mu guards it.
type load struct {
	units int
	of    map[state.ServerID]int
}

func (l *load) add(c *Job, sign int) {
	l.units += sign * c.units
	for _, server := range []state.ServerID{c.reads, c.To} {
		if l.of[server] += sign * c.units; l.of[server] == 0 {
			delete(l.of, server)
		}
	}
}

// hasCapacity reports whether another job may begin that takes so many units.
func (rp *Controller) hasCapacity(units int) bool {
	most := max(FewestUnits, rp.term.Tree.Counts().Servers/serversForACopy*CopyUnits)
	rp.Copies.mu.Lock()
	defer rp.Copies.mu.Unlock()
	return rp.Copies.load.units+units <= most && len(rp.Copies.open) < maxJobs
}

// Busy reports whether a server has too much to do for another replication job that takes so many units.
func (c *Jobs) Busy(server state.ServerID, units int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.load.of[server]+units > serverUnits
}

// unitsOf returns the units needed to give a server a copy of a volume, or to bring its existing copy up to date.
func (rp *Controller) unitsOf(v *state.Volume, server state.ServerID) int {
	primary := rp.term.Tree.Presence(v.ID, string(v.Primary)).Extent
	for _, s := range rp.term.Tree.Strays(v.ID) {
		has := topology.ExtentOf(&s.Info)
		if s.At.Name == string(server) && has.SameFile(primary) && has.Length+littleBytes >= primary.Length {
			return 1
		}
	}
	return CopyUnits
}
