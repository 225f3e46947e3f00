package repair

import (
	"cmp"

	"weed/internal/wire"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// The capacity for replication jobs grows with the disks. It is counted in units. A copy that lacks at most littleBytes is soon up to date,
// and takes one unit.
const (
	littleBytes = 64 << 20
	CopyUnits   = 16 // for a copy that lacks more
	// diskUnits bounds the jobs that read from one disk or write to it. With a second job the disk works while the first job waits.
	diskUnits = 2 * CopyUnits
	// machineUnits bounds those jobs for all disks of a machine, to spare its network. Eight jobs in each direction fill 10 Gbit/s.
	machineUnits = 16 * CopyUnits
	// FewestUnits is the capacity of a small cluster. A larger cluster has one full copy for each disk.
	FewestUnits = 4 * CopyUnits
	maxJobs     = 512 // of any size, because each job takes a step per heartbeat interval
)

// load is the capacity that open replication jobs take. Jobs.mu guards it.
type load struct {
	units int
	of    map[state.ServerID]int

	hosts map[state.ServerID]host // of the servers that are up
	disks int
}

// host is the hardware of a volume server.
type host struct {
	disks   int
	machine []state.ServerID // all servers of its machine
}

// noteHardware takes in the disks and machines of the servers. Busy can't ask the topology, which calls it with its lock held.
func (c *Jobs) noteHardware(walk term.Walk) {
	type machine struct{ dataCenter, rack, name string }
	hosts, machines, disks := map[state.ServerID]host{}, map[machine][]state.ServerID{}, 0
	walk(func(s topology.ServerStatus) {
		id, at := state.ServerID(s.Name), machine{s.DataCenter, s.Rack, cmp.Or(s.Machine, s.Name)}
		hosts[id], machines[at] = host{disks: WorkingDisks(s.Disks)}, append(machines[at], id)
		disks += hosts[id].disks
	})
	for _, servers := range machines {
		for _, id := range servers {
			hosts[id] = host{hosts[id].disks, servers}
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.load.hosts, c.load.disks = hosts, disks
}

// WorkingDisks counts the disks of a server that can take part in a job. A server that reports none counts as one disk.
func WorkingDisks(disks []wire.Disk) (n int) {
	for i := range disks {
		if !disks[i].IsBroken() && disks[i].Use == "" {
			n++
		}
	}
	return max(n, 1)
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
func (c *Jobs) hasCapacity(units int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.load.units+units <= max(FewestUnits, c.load.disks*CopyUnits) && len(c.open) < maxJobs
}

// Busy reports whether the disks or the machine of a server have too much to do for another replication job that takes so many units.
func (c *Jobs) Busy(server state.ServerID, units int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	at, ofMachine := c.load.hosts[server], units
	for _, other := range at.machine {
		ofMachine += c.load.of[other]
	}
	return c.load.of[server]+units > max(at.disks, 1)*diskUnits || ofMachine > machineUnits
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
