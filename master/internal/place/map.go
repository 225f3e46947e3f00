package place

import (
	"slices"

	"weed/internal/cluster/space"
	"weed/master/state"
	"weed/topology"
)

// A Map is all servers, as they are at one moment.
type Map struct {
	Servers        []*Server // in the order of their names
	ByName         map[state.ServerID]*Server
	Machines       *topology.Machines // nil unless a server names its machine
	Wide           bool               // allows widestScheme
	SizeLimitBytes uint64             // of a volume
}

// Server never returns nil. An unknown server is gone, and has a data center of its own.
func (m *Map) Server(name state.ServerID) *Server {
	if s := m.ByName[name]; s != nil {
		return s
	}
	return &Server{Name: name, Address: string(name), DataCenter: string(name), Free: space.Free{Volume: int64(m.SizeLimitBytes)}}
}

// Where returns the servers that have some property.
func Where(servers []*Server, has func(*Server) bool) []*Server {
	return slices.DeleteFunc(slices.Clone(servers), func(s *Server) bool { return !has(s) })
}

// tally counts some servers by data center and by rack.
func (m *Map) tally(servers []state.ServerID) (centers, racks map[Site]int) {
	centers, racks = map[Site]int{}, map[Site]int{}
	for _, name := range servers {
		if s := m.Server(name); name != "" {
			centers[Site{DataCenter: s.DataCenter}]++
			racks[s.Site()]++
		}
	}
	return centers, racks
}

// byMachine counts some servers by machine.
func (m *Map) byMachine(servers []state.ServerID) map[Machine]int {
	counts := map[Machine]int{}
	for _, name := range servers {
		if name != "" {
			counts[m.Server(name).MachineOf()]++
		}
	}
	return counts
}

// fullestFirst appends to counts how many of some servers each machine has, in descending order. Each decision comes here many times, and
// status for each volume, so it uses no map.
func fullestFirst(counts []int, servers []*Server) []int {
	firsts := make([]*Server, 0, UsualPieces)
	for _, on := range servers {
		if k := slices.IndexFunc(firsts, func(s *Server) bool { return s.Machine == on.Machine && s.Machine != "" && s.Site() == on.Site() }); k < 0 {
			firsts, counts = append(firsts, on), append(counts, 1)
		} else {
			counts[k]++
		}
	}
	slices.Sort(counts)
	slices.Reverse(counts)
	return counts
}

// Margins returns how many machines, and how many servers, may be lost so that enough of some servers are left.
func Margins(servers []*Server, need int) (machines, disks int) {
	left := len(servers)
	if disks = left - need; disks < 0 {
		return -1, -1
	}
	for _, n := range fullestFirst(make([]int, 0, UsualPieces), servers) {
		if left -= n; left >= need {
			machines++
		}
	}
	return machines, disks
}

// Units counts the machines of a cluster, or the disks of a single machine.
func (m *Map) Units() int {
	var names []state.ServerID
	for _, s := range m.Servers {
		if s.Presence != Gone && !s.Draining {
			names = append(names, s.Name)
		}
	}
	if machines := len(m.byMachine(names)); machines > 1 {
		return machines
	}
	return len(names)
}

// Pool returns some figure of the servers that take data, these servers, and the number of their machines.
func (m *Map) Pool(free func(*Server) int64) (p space.Pool, servers []*Server, machines int) {
	numbers := map[Machine]int{}
	for _, s := range m.Servers {
		if s.Presence < Unknown || s.Draining {
			continue
		}
		if _, known := numbers[s.MachineOf()]; !known {
			numbers[s.MachineOf()] = len(numbers)
		}
		p.Add(numbers[s.MachineOf()], free(s))
		servers = append(servers, s)
	}
	return p, servers, len(numbers)
}

// FirstIf orders true before false.
func FirstIf(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}
