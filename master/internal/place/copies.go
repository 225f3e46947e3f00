package place

import (
	"fmt"
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/master/state"
	"weed/topology"
)

// ErrNoMembers is the error for an index that Raised can't place.
func ErrNoMembers(members int) error {
	return fmt.Errorf("its index needs copies on %d volume servers, and too few servers have a free slot: raise their -max, or add a server", members)
}

// Raised returns a placement with so many copies that survives what the asked placement survives, and that the members can reach by
// adding servers. It prefers the placement that demands the least, because later repairs must meet that placement too.
func (r *Request) Raised(copies int) (blob.Placement, bool) {
	members := r.Members
	if len(members) > copies {
		members = members[:1] // the change of placement decides which other members stay
	}
	var all []state.ServerID
	for _, s := range r.Servers {
		if r.isMember(s.Name) || s.Presence != Gone && s.Codes && (s.FreeSlots > 0 || s.Free.Full()) && !s.Draining { // an index may use the reserve
			all = append(all, s.Name)
		}
	}
	var has, may census
	has.centers, has.racks = r.tally(members)
	may.centers, may.racks = r.tally(all)
	asked := r.Asked
	for x := int(asked.DataCenters); x < copies; x++ {
		for y := max(0, int(asked.DataCenters+asked.Racks)-x); x+y < copies; y++ {
			p := blob.Placement{DataCenters: uint8(x), Racks: uint8(y), Servers: uint8(copies - 1 - x - y)}
			if p == blob.PlacementFromByte(p.Byte()) && // three digits, up to 255
				slices.ContainsFunc(slices.Collect(maps.Keys(may.racks)), func(main Site) bool {
					return reachable(p, main, has, may) && r.machinesSuffice(p, main, all)
				}) {
				return p, true
			}
		}
	}
	return blob.Placement{}, false
}

// census counts servers by data center and by rack.
type census struct{ centers, racks map[Site]int }

// beside returns the number of racks beside the main rack in its data center, and the number of other data centers. alone says that each
// of those places has one server.
func (c census) beside(main Site) (racks, centers int, alone bool) {
	alone = true
	for at, n := range c.racks {
		if at != main && at.DataCenter == main.DataCenter {
			racks, alone = racks+1, alone && n == 1
		}
	}
	for at, n := range c.centers {
		if at.DataCenter != main.DataCenter {
			centers, alone = centers+1, alone && n == 1
		}
	}
	return racks, centers, alone
}

// reachable reports whether the members in has are part of a placement around a main rack, and the servers in may can complete it.
func reachable(p blob.Placement, main Site, has, may census) bool {
	if servers := int(p.Servers) + 1; has.racks[main] > servers || may.racks[main] < servers {
		return false
	}
	racks, centers, alone := has.beside(main)
	if !alone || racks > int(p.Racks) || centers > int(p.DataCenters) {
		return false
	}
	racks, centers, _ = may.beside(main)
	return racks >= int(p.Racks) && centers >= int(p.DataCenters)
}

// machinesSuffice reports whether the servers of a rack can hold the copies that a placement wants there, each machine at most its share.
func (m *Map) machinesSuffice(p blob.Placement, main Site, servers []state.ServerID) bool {
	if m.Machines == nil {
		return true
	}
	inRack := slices.DeleteFunc(slices.Clone(servers), func(name state.ServerID) bool {
		s := m.Server(name)
		return s.Site() != main
	})
	copies := 0
	for _, n := range m.byMachine(inRack) {
		copies += min(n, m.Machines.Share(p, main.DataCenter, main.Rack))
	}
	return copies > int(p.Servers)
}

// A Wish says where a new copy may go.
type Wish struct {
	Spread blob.Placement
	Beside []topology.Location  // the copies that it completes
	Only   func(s *Server) bool // may be nil
	Named  *Server              // that an operator has chosen, or nil
}

// Fitting returns the servers that have some property, and complete the other copies best.
func (m *Map) Fitting(w Wish, servers []*Server, has func(*Server) bool) (best []*Server) {
	var among []topology.Location
	for _, s := range servers {
		if has(s) {
			among = append(among, s.Location())
		}
	}
	for _, at := range m.Machines.Complete(w.Spread, w.Beside, among) {
		best = append(best, m.Server(state.ServerID(at.Name)))
	}
	return best
}

// MachineRule says what the rule for machines demands of a placement in a rack. It returns "" if any servers will do.
func MachineRule(machines *topology.Machines, p blob.Placement, dataCenter, rack string) string {
	if share := machines.Share(p, dataCenter, rack); share <= int(p.Servers) {
		return fmt.Sprintf("%s/%s has %d machines, so one machine may hold only %d of the %d copies there", dataCenter, rack,
			machines.In(dataCenter, rack), share, p.Servers+1)
	}
	return ""
}

// MachineHint says what helps if no server can take a copy. It returns "" if the other copies name no machine.
func (m *Map) MachineHint(w Wish) string {
	i := slices.IndexFunc(w.Beside, func(at topology.Location) bool { return at.Machine != "" })
	if i < 0 || w.Spread.Servers == 0 {
		return ""
	}
	if rule := MachineRule(m.Machines, w.Spread, w.Beside[i].DataCenter, w.Beside[i].Rack); rule != "" {
		return rule + ". Start the other machines, give them a disk with free slots, or add a machine"
	}
	return "each copy needs a disk of its own. Add or replace a disk of the machine " + w.Beside[i].Machine
}

// GroupFor returns the first of some servers that hold a placement, or nil.
func (m *Map) GroupFor(p blob.Placement, servers []*Server) []state.ServerID {
	for _, first := range servers {
		members, w := []state.ServerID(nil), Wish{Spread: p}
		for next := []*Server{first}; next != nil; next = m.Fitting(w, servers, func(s *Server) bool { return !slices.Contains(members, s.Name) }) {
			if members, w.Beside = append(members, next[0].Name), append(w.Beside, next[0].Location()); len(members) == p.Copies() {
				return members
			}
		}
	}
	return nil
}
