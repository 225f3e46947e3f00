package node

import (
	"weed/internal/blob"
	"weed/master/state"
)

// Spread is how many data centers, racks and servers the copies of a volume are in.
type Spread struct{ DataCenters, Racks, Servers int }

// SpreadOf counts the data centers, racks and servers of some members, according to the records.
func (n *Node) SpreadOf(members []state.ServerID) Spread {
	type rack struct{ dataCenter, name string }
	centers, racks := map[string]bool{}, map[rack]bool{}
	for _, member := range members {
		if s, ok := n.Machine.Server(member); ok {
			centers[s.DataCenter] = true
			racks[rack{s.DataCenter, s.Rack}] = true
		}
	}
	return Spread{len(centers), len(racks), len(members)}
}

// Keeps reports whether a volume survives the loss of as many data centers, racks and servers as its placement promises. Copies may be
// further apart than the placement requires.
func (s Spread) Keeps(p blob.Placement) bool {
	return s.DataCenters > int(p.DataCenters) && s.Racks > int(p.DataCenters)+int(p.Racks) && s.Servers >= p.Copies()
}
