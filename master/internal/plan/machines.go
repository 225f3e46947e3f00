package plan

import (
	"fmt"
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

func (s *Server) machineOf() machine {
	if s.Machine == "" {
		return machine{server: s.Name}
	}
	return machine{place: place{s.DataCenter, s.Rack}, name: s.Machine}
}

// byMachine counts some servers by machine.
func (c *Cluster) byMachine(servers []state.ServerID) map[machine]int {
	counts := map[machine]int{}
	for _, name := range servers {
		if name != "" {
			counts[c.Server(name).machineOf()]++
		}
	}
	return counts
}

// fullestFirst appends to counts how many of some servers each machine has, in descending order. Each decision comes here many times, and
// status for each volume, so it uses no map.
func fullestFirst(counts []int, servers []*Server) []int {
	firsts := make([]*Server, 0, usualPieces)
	for _, on := range servers {
		if k := slices.IndexFunc(firsts, func(s *Server) bool { return s.Machine == on.Machine && s.Machine != "" && s.rack() == on.rack() }); k < 0 {
			firsts, counts = append(firsts, on), append(counts, 1)
		} else {
			counts[k]++
		}
	}
	slices.Sort(counts)
	slices.Reverse(counts)
	return counts
}

// machineExcess returns how many shards too many are lost with as many machines as the copies of a placement survive.
func (c *Cluster) machineExcess(p blob.Placement, scheme state.Scheme, holders []state.ServerID) (excess int) {
	losses := c.Machines.Survived(p)
	if losses == 0 {
		return 0
	}
	servers := make([]*Server, 0, usualPieces)
	for _, name := range holders {
		if name != "" {
			servers = append(servers, c.Server(name))
		}
	}
	// The other groups of machines count too. Otherwise no single move would help when two machines hold too many.
	for group := range slices.Chunk(fullestFirst(make([]int, 0, usualPieces), servers), losses) {
		lost := 0
		for _, shards := range group {
			lost += shards
		}
		excess += max(0, lost-scheme.Parity)
	}
	return excess
}

// outgrown reports whether the machines are too few for a scheme, wherever its shards are.
func (f *Facts) outgrown(scheme state.Scheme) bool {
	losses := f.Machines.Survived(f.Volume.Asked())
	return losses > 0 && scheme.Shards()*losses > f.Machines.All()*scheme.Parity
}

func (f *Facts) errMachines(scheme state.Scheme) error {
	asked := f.Volume.Asked()
	return fmt.Errorf("the replication %s survives the loss of %d of the %d machines, so these may hold at most %d of the %d shards of %s: start all "+
		"machines, and add machines or disks", asked, f.Machines.Survived(asked), f.Machines.All(), scheme.Parity, scheme.Shards(), scheme)
}

// machinesSuffice reports whether the servers of a rack can hold the copies that a placement wants there, each machine at most its share.
func (c *Cluster) machinesSuffice(p blob.Placement, main place, servers []state.ServerID) bool {
	if c.Machines == nil {
		return true
	}
	inRack := slices.DeleteFunc(slices.Clone(servers), func(name state.ServerID) bool {
		s := c.Server(name)
		return place{s.DataCenter, s.Rack} != main
	})
	copies := 0
	for _, n := range c.byMachine(inRack) {
		copies += min(n, c.Machines.Share(p, main.dataCenter, main.rack))
	}
	return copies > int(p.Servers)
}

// machinesMayHold is a quick test that some servers are on enough machines for a scheme. It is false only if no placement exists.
func (f *Facts) machinesMayHold(scheme state.Scheme, servers []*Server) bool {
	losses := f.Machines.Survived(f.Volume.Asked())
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
