package plan

import (
	"fmt"
	"testing"

	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
)

func TestCapacityGrowsWithTheDisks(t *testing.T) {
	for _, c := range []struct{ machines, serversEach, disksEach, want int }{
		{1, 1, 1, 2},
		{3, 1, 1, 4},
		{3, 1, 4, 12},
		{4, 12, 1, 48},
		{2, 40, 1, 32}, // the network of each machine is the limit
	} {
		all := map[state.ServerID]*place.Server{}
		for n := range c.machines * c.serversEach {
			all[simName(n)] = &place.Server{Name: simName(n), Machine: fmt.Sprint("m", n%c.machines), Presence: place.Ready, Disks: make([]wire.Disk, c.disksEach)}
		}
		servers, begun := &Cluster{Load: new(Load)}, 0
		servers.SetServers(all)
		for n := range 1000 {
			if need := (&Need{units: CopyUnits, anyOf: []state.ServerID{simName(n % len(all))}}); servers.Admits(need) {
				servers.Take(need, need.anyOf[0])
				begun++
			}
		}
		if begun != c.want {
			t.Errorf("%+v: %d jobs have begun", c, begun)
		}
	}
}

func TestJobsFromABrokenDiskHoldUpNoOthers(t *testing.T) {
	c := &Cluster{Load: new(Load)}
	c.SetServers(map[state.ServerID]*place.Server{
		"broken": {Name: "broken", Presence: place.Ready, Disks: []wire.Disk{{State: "read-only"}}},
		"new":    {Name: "new", Presence: place.Ready, Disks: make([]wire.Disk, 1)},
	})
	need, begun := &Need{units: CopyUnits, source: "broken", mayStall: true}, 0
	for ; begun < 10 && c.Admits(need); begun++ {
		c.Take(need, "new")
	}
	if begun != 2 || !c.Admits(&Need{units: CopyUnits, anyOf: []state.ServerID{"new"}}) {
		t.Errorf("%d jobs have begun, with the load %+v", begun, c.Load)
	}
}
