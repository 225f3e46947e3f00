package repair

import (
	"fmt"
	"testing"

	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

func TestCapacityGrowsWithTheDisks(t *testing.T) {
	for _, c := range []struct{ machines, serversEach, disksEach, want int }{
		{1, 1, 1, 2},
		{3, 1, 1, 4},
		{3, 1, 4, 12},
		{4, 12, 1, 48},
		{2, 40, 1, 32}, // the network of each machine is the limit
	} {
		var servers []topology.ServerStatus
		for n := range c.machines * c.serversEach {
			at := &topology.Location{Name: fmt.Sprint("s", n), Machine: fmt.Sprint("m", n%c.machines)}
			servers = append(servers, topology.ServerStatus{Location: at, Disks: make([]wire.Disk, c.disksEach)})
		}
		jobs, begun := &Jobs{load: load{of: map[state.ServerID]int{}}}, 0
		jobs.noteHardware(func(visit func(topology.ServerStatus)) {
			for _, s := range servers {
				visit(s)
			}
		})
		for n := range 1000 {
			if to := state.ServerID(servers[n%len(servers)].Name); jobs.hasCapacity(CopyUnits) && !jobs.Busy(to, CopyUnits) {
				jobs.load.add(&Job{To: to, units: CopyUnits}, 1)
				begun++
			}
		}
		if begun != c.want {
			t.Errorf("%+v: %d jobs have begun", c, begun)
		}
	}
}
