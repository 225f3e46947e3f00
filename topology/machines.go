package topology

import (
	"maps"
	"slices"

	"weed/internal/blob"
)

// Machines is the number of machines in each rack, as the masters' records have it. It does not follow which servers are up, or the
// loss of a machine would put all copies on the machine that is left.
//
// The rule: of the z+1 copies in the main rack of a placement xyz, a machine holds at most its share, ceil((z+1)/machines).
//
// A nil *Machines is a cluster in which no server names a machine. It has no such rule. A Machines never changes.
type Machines struct {
	racks map[rackName]int
	all   int
}

// machineName identifies a machine. A server that names none is a machine of its own.
type machineName struct {
	rackName
	machine, server string
}

func (l *Location) machineName() machineName {
	if l.Machine == "" {
		return machineName{rackName: rackName{l.DataCenter, l.Rack}, server: l.Name}
	}
	return machineName{rackName: rackName{l.DataCenter, l.Rack}, machine: l.Machine}
}

// CountMachines counts the machines of some servers. The cluster is known to have atLeast machines. A machine that is not among the
// servers may turn up in any rack, so it counts for each rack.
func CountMachines(servers []Location, atLeast int) *Machines {
	m := &Machines{racks: map[rackName]int{}}
	seen := map[machineName]bool{}
	for i := range servers {
		if name := servers[i].machineName(); !seen[name] {
			seen[name] = true
			m.racks[name.rackName]++
		}
	}
	m.all = max(len(seen), atLeast)
	for r := range m.racks {
		m.racks[r] += m.all - len(seen)
	}
	return m
}

// Equal reports whether two counts are the same. Both may be nil.
func (m *Machines) Equal(other *Machines) bool {
	return m == other || m != nil && other != nil && m.all == other.all && maps.Equal(m.racks, other.racks)
}

// All returns the number of machines in the cluster.
func (m *Machines) All() int { return m.all }

// In returns the number of machines in a rack, which is at least 1.
func (m *Machines) In(dataCenter, rack string) int {
	return max(1, m.racks[rackName{dataCenter, rack}])
}

// Share returns how many copies of a volume one machine of a rack may hold.
func (m *Machines) Share(p blob.Placement, dataCenter, rack string) int {
	if m == nil {
		return p.Copies()
	}
	machines := m.In(dataCenter, rack)
	return (int(p.Servers) + machines) / machines
}

// Survived returns the most machines whose loss the copies of a placement can survive, 0 if there is no rule.
func (m *Machines) Survived(p blob.Placement) int {
	if m == nil {
		return 0
	}
	most := 1
	for _, machines := range m.racks {
		most = max(most, machines)
	}
	return int(p.DataCenters) + int(p.Racks) + min(int(p.Servers), most-1)
}

// Admits reports whether the machine of a server may hold one more copy beside the others.
func (m *Machines) Admits(p blob.Placement, others []Location, at *Location) bool {
	if m == nil || at.Machine == "" {
		return true
	}
	held := 0
	for i := range others {
		if others[i].machineName() == at.machineName() {
			held++
		}
	}
	return held < m.Share(p, at.DataCenter, at.Rack)
}

// Excess returns the copies that have to leave their machines. The first copies on each machine stay.
func (m *Machines) Excess(p blob.Placement, copies []Location) (excess []Location) {
	for i := range copies {
		if !m.Admits(p, copies[:i], &copies[i]) {
			excess = append(excess, copies[i])
		}
	}
	return excess
}

// SetMachines gives the tree the machines on record. Copies are placed by them from now on.
func (t *Tree) SetMachines(m *Machines) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.machines = m
}

// Machines returns what SetMachines has set.
func (t *Tree) Machines() *Machines {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.machines
}

// capacity returns how many copies of a volume a rack can take. It counts no further than the placement needs.
func (m *Machines) capacity(r *rack, p blob.Placement) int {
	var taken []Location
	for _, n := range r.open {
		if m.Admits(p, taken, n.at) {
			if taken = append(taken, *n.at); len(taken) == p.Copies() {
				break
			}
		}
	}
	return len(taken)
}

// holdsOne reports whether one of some copies is on a server.
func holdsOne(copies []Location, at *Location) bool {
	return slices.ContainsFunc(copies, func(l Location) bool { return l.URL == at.URL })
}
