package problems

import (
	"fmt"
	"testing"

	"weed/client"
	"weed/internal/wire"
)

func TestMachineShowsEachDiskOnce(t *testing.T) {
	o := wire.Overview{
		Servers: []wire.ServerOverview{
			{Role: wire.RoleVolume, Address: "a:1", Machine: "m", Disks: []wire.Disk{{Dir: "/d10"}}},
			{Role: wire.RoleVolume, Address: "a:2", Machine: "m", DownSince: 1},
			{Role: wire.RoleVolume, Address: "b:1", DownSince: 1},
			{Role: wire.RoleGateway, Address: "c:1"},
		},
		StateDisks: []wire.ServerDisk{{Server: "a:2", Role: wire.RoleMachine, Machine: "m", Disk: wire.Disk{Dir: "/d9", State: "missing"}}},
	}
	var got string
	for _, m := range Machines(&client.ClusterStatus{Members: []client.Member{{Machine: "m"}}}, &o) {
		for _, d := range m.Disks {
			got += fmt.Sprintln(m.Host, m.OwnDisks, d.Dir, d.State, d.Weight)
		}
	}
	if want := "a true /d9 missing error\na true /d10 ok \nb false  down error\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestUsableSpace(t *testing.T) {
	server := func(address, machine, mount string, spare uint64) wire.ServerOverview {
		return wire.ServerOverview{Role: wire.RoleVolume, Address: address, Machine: machine, Disks: []wire.Disk{{Dir: address, Mount: mount, SpareBytes: spare}}}
	}
	for name, c := range map[string]struct {
		servers []wire.ServerOverview
		want    uint64
	}{
		"equal disks":     {[]wire.ServerOverview{server("a:1", "m", "/1", 100), server("a:2", "m", "/2", 100), server("a:3", "m", "/3", 100)}, 150},
		"one large disk":  {[]wire.ServerOverview{server("a:1", "m", "/1", 900), server("a:2", "m", "/2", 100), server("a:3", "m", "/3", 100)}, 200},
		"one file system": {[]wire.ServerOverview{server("a:1", "m", "/", 90), server("a:2", "m", "/", 90), server("a:3", "m", "/", 90)}, 45},
		"two machines":    {[]wire.ServerOverview{server("a:1", "m", "/1", 100), server("a:2", "m", "/2", 100), server("b:1", "n", "/1", 100)}, 100},
		"one server":      {[]wire.ServerOverview{server("a:1", "", "/", 100)}, 0},
	} {
		if got := SpaceOf(&wire.Overview{DefaultReplication: "001", Servers: c.servers}).UsableBytes; got != c.want {
			t.Errorf("%s: %d bytes are usable, want %d", name, got, c.want)
		}
	}
}
