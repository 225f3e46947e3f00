package repair

import (
	"weed/master/state"
	"weed/topology"
)

// Copies that are made or brought up to date share one allowance, whatever they are for, so that neither the servers nor their
// network have more to do than they can. It is counted in units: a copy that lacks little is soon done, and takes one.
const (
	littleBytes = 64 << 20
	CopyUnits   = 16 // that one takes which lacks more
	// serverUnits bound what reads from a server, or writes to it.
	serverUnits = 2 * CopyUnits
	// FewestUnits bound the cluster, or as much as one copy for each twentieth server, if that is more.
	FewestUnits     = 4 * CopyUnits
	serversForACopy = 20
	maxJobs         = 512 // of any size: each is looked after at every pulse
)

// load is what open replication jobs take. copyings.mu guards it.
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

// unitsOf returns what it takes to give a server a copy of a volume, or to bring the one that it has up to date.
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
