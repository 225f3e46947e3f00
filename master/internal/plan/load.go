package plan

import (
	"slices"

	"weed/master/internal/place"
	"weed/master/state"
)

// The capacity for new pieces grows with the disks. It is counted in units. A piece that lacks at most littleBytes is soon complete, and
// takes one unit.
const (
	littleBytes = 64 << 20
	CopyUnits   = 16 // for a piece that lacks more
	// diskUnits bounds the jobs that read from one disk or write to it. With a second job the disk works while the first job waits.
	diskUnits = 2 * CopyUnits
	// machineUnits bounds those jobs for all disks of a machine, to spare its network. Eight jobs in each direction fill 10 Gbit/s.
	machineUnits = 16 * CopyUnits
	// FewestUnits is the capacity of a small cluster. A larger cluster has one full copy for each disk.
	FewestUnits = 4 * CopyUnits
	maxJobs     = 512 // of any size, because each job takes a step per heartbeat interval
)

// Load is the capacity that running jobs take. The zero value is idle.
type Load struct {
	jobs, units int
	ofServer    map[state.ServerID]int
	ofMachine   map[place.Machine]int
}

// A Need is the capacity that a step waits for. To check it costs far less than a decision.
type Need struct {
	units  int
	yields bool             // it leaves the capacity for a repair
	source state.ServerID   // whose disk is read, or ""
	anyOf  []state.ServerID // the servers that may take the piece, if all are busy
	listed bool             // such a server must have listed its shards
	// mayStall says that the source is a broken disk. Such a job takes only the capacity of that server, and so holds up no other repair.
	mayStall bool
}

// Admits reports whether the capacity for a step is free. n may be nil.
func (c *Cluster) Admits(n *Need) bool {
	if n == nil || c.Load == nil {
		return true
	}
	units, jobs := max(FewestUnits, c.Disks*CopyUnits), maxJobs
	if n.yields {
		units, jobs = units-CopyUnits, jobs/2
	}
	if c.Load.jobs >= jobs || n.units > 0 && c.Load.units+n.units > units || n.source != "" && c.isBusy(c.Server(n.source), n) {
		return false
	}
	return n.anyOf == nil || slices.ContainsFunc(n.anyOf, func(name state.ServerID) bool { return !c.isBusy(c.Server(name), n) })
}

func (c *Cluster) isBusy(s *place.Server, n *Need) bool {
	return c.Load != nil && (c.Load.ofServer[s.Name]+n.units > s.WorkingDisks()*diskUnits || n.listed && s.Presence == place.Unknown ||
		c.Load.ofMachine[s.MachineOf()]+n.units > machineUnits)
}

// pick returns the first of some servers that is not busy. If all are busy, the need waits for any of them.
func (c *Cluster) pick(places []*place.Server, n *Need) *place.Server {
	if !places[0].Free.Tight() { // waiting for a disk with space is better than filling another disk
		places = slices.DeleteFunc(slices.Clone(places), func(s *place.Server) bool { return s.Free.Tight() })
	}
	if i := slices.IndexFunc(places, func(s *place.Server) bool { return !c.isBusy(s, n) }); i >= 0 {
		return places[i]
	}
	for _, s := range places {
		n.anyOf = append(n.anyOf, s.Name)
	}
	return places[0]
}

// Take adds a job that writes to a server to the load, until release is called.
func (c *Cluster) Take(n *Need, to state.ServerID) (release func()) {
	l, servers := c.Load, []*place.Server{c.Server(to)}
	if n.source != "" {
		servers = append(servers, c.Server(n.source))
	}
	if l.ofServer == nil {
		l.ofServer, l.ofMachine = map[state.ServerID]int{}, map[place.Machine]int{}
	}
	add := func(sign int) {
		if n.mayStall {
			l.ofServer[n.source] += sign * n.units
			return
		}
		l.jobs, l.units = l.jobs+sign, l.units+sign*n.units
		for _, s := range servers {
			l.ofServer[s.Name] += sign * n.units
			l.ofMachine[s.MachineOf()] += sign * n.units
		}
	}
	add(1)
	return func() { add(-1) }
}
