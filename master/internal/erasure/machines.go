package erasure

import (
	"fmt"
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/master/state"
)

// machine identifies a machine. A server that names none is a machine of its own.
type machine struct {
	place
	name   string
	server state.ServerID
}

func (s *server) machineOf() machine {
	if s.machine == "" {
		return machine{server: s.name}
	}
	return machine{place: place{s.dataCenter, s.rack}, name: s.machine}
}

// byMachine counts some servers by machine.
func (c *cluster) byMachine(servers []state.ServerID) map[machine]int {
	counts := map[machine]int{}
	for _, name := range servers {
		if name != "" {
			counts[c.server(name).machineOf()]++
		}
	}
	return counts
}

// fullestFirst returns how many of some servers each machine has, in descending order.
func (c *cluster) fullestFirst(servers []state.ServerID) []int {
	counts := slices.Sorted(maps.Values(c.byMachine(servers)))
	slices.Reverse(counts)
	return counts
}

// machineExcess returns how many shards too many are lost with as many machines as the copies of a placement survive.
func (c *cluster) machineExcess(p blob.Placement, scheme state.Scheme, holders []state.ServerID) (excess int) {
	losses := c.machines.Survived(p)
	if losses == 0 {
		return 0
	}
	// The other groups of machines count too. Otherwise no single move would help when two machines hold too many.
	for group := range slices.Chunk(c.fullestFirst(holders), losses) {
		lost := 0
		for _, shards := range group {
			lost += shards
		}
		excess += max(0, lost-scheme.Parity)
	}
	return excess
}

// outgrown reports whether the machines are too few for a scheme, wherever its shards are.
func (f *facts) outgrown(scheme state.Scheme) bool {
	losses := f.machines.Survived(f.volume.Asked())
	return losses > 0 && scheme.Shards()*losses > f.machines.All()*scheme.Parity
}

func (f *facts) errMachines(scheme state.Scheme) error {
	asked := f.volume.Asked()
	return fmt.Errorf("the replication %s survives the loss of %d of the %d machines, so these may hold at most %d of the %d shards of %s: start all "+
		"machines, and add machines or disks", asked, f.machines.Survived(asked), f.machines.All(), scheme.Parity, scheme.Shards(), scheme)
}

// machinesSuffice reports whether the servers of a rack can hold the copies that a placement wants there, each machine at most its share.
func (c *cluster) machinesSuffice(p blob.Placement, main place, servers []state.ServerID) bool {
	if c.machines == nil {
		return true
	}
	inRack := slices.DeleteFunc(slices.Clone(servers), func(name state.ServerID) bool {
		s := c.server(name)
		return place{s.dataCenter, s.rack} != main
	})
	copies := 0
	for _, n := range c.byMachine(inRack) {
		copies += min(n, c.machines.Share(p, main.dataCenter, main.rack))
	}
	return copies > int(p.Servers)
}

// machinesMayHold is a quick test that some servers are on enough machines for a scheme. It is false only if no placement exists.
func (f *facts) machinesMayHold(scheme state.Scheme, servers []*server) bool {
	losses := f.machines.Survived(f.volume.Asked())
	if losses == 0 {
		return true
	}
	places, held := 0, map[machine]int{}
	for _, s := range servers {
		if held[s.machineOf()]++; held[s.machineOf()] <= scheme.Parity-(losses-1) {
			places++
		}
	}
	return places >= scheme.Shards()
}
