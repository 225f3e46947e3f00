package plan

import (
	"fmt"
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/master/state"
)

func errNoMembers(members int) error {
	return fmt.Errorf("its index needs copies on %d volume servers, and too few servers have a free slot: raise their -max, or add a server", members)
}

// raised returns a placement with so many copies that survives what the asked placement survives, and that the members can reach by
// adding servers. It prefers the placement that demands the least, because later repairs must meet that placement too.
func (f *Facts) raised(copies int) (blob.Placement, bool) {
	members := f.Volume.Members
	if len(members) > copies {
		members = members[:1] // the change of placement decides which other members stay
	}
	var all []state.ServerID
	for _, s := range f.Servers {
		if f.isMember(s.Name) || s.Presence != Gone && s.Codes && (s.FreeSlots > 0 || s.Free.Full()) && !s.Draining { // an index may use the reserve
			all = append(all, s.Name)
		}
	}
	var has, may census
	has.centers, has.racks = f.tally(members)
	may.centers, may.racks = f.tally(all)
	asked := f.Volume.Asked()
	for x := int(asked.DataCenters); x < copies; x++ {
		for y := max(0, int(asked.DataCenters+asked.Racks)-x); x+y < copies; y++ {
			p := blob.Placement{DataCenters: uint8(x), Racks: uint8(y), Servers: uint8(copies - 1 - x - y)}
			if p == blob.PlacementFromByte(p.Byte()) && // three digits, up to 255
				slices.ContainsFunc(slices.Collect(maps.Keys(may.racks)), func(main place) bool {
					return reachable(p, main, has, may) && f.machinesSuffice(p, main, all)
				}) {
				return p, true
			}
		}
	}
	return blob.Placement{}, false
}

// census counts servers by data center and by rack.
type census struct{ centers, racks map[place]int }

// beside returns the number of racks beside the main rack in its data center, and the number of other data centers. alone says that each
// of those places has one server.
func (c census) beside(main place) (racks, centers int, alone bool) {
	alone = true
	for at, n := range c.racks {
		if at != main && at.dataCenter == main.dataCenter {
			racks, alone = racks+1, alone && n == 1
		}
	}
	for at, n := range c.centers {
		if at.dataCenter != main.dataCenter {
			centers, alone = centers+1, alone && n == 1
		}
	}
	return racks, centers, alone
}

// reachable reports whether the members in has are part of a placement around a main rack, and the servers in may can complete it.
func reachable(p blob.Placement, main place, has, may census) bool {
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
