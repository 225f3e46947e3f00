package problems

import (
	"testing"

	"weed/client"
	"weed/internal/wire"
)

func TestDamageLowersTheMargin(t *testing.T) {
	masters := &client.ClusterStatus{}
	for _, address := range []string{"a:1", "b:1", "c:1", "d:1", "e:1"} {
		masters.Members = append(masters.Members, client.Member{Address: address, Voter: true})
	}
	o := &wire.Overview{Survival: &wire.Survival{Disks: []int{0, 0, 5}, Machines: []int{0, 0, 5}}}
	for damaged, want := range []int{2, 1, 0, 0} {
		if disks, machines := DiskMargin(masters, o, nil), MachineMargin(masters, o, nil, nil); disks.Losses != want || machines.Losses != want {
			t.Errorf("with %d damaged disks: %+v and %+v, want %d", damaged, disks, machines, want)
		}
		o.Servers = append(o.Servers, wire.ServerOverview{Role: wire.RoleVolume, Disks: []wire.Disk{{Damaged: 1}}})
	}
}
