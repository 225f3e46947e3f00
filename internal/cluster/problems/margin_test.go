package problems

import (
	"testing"

	"weed/client"
	"weed/internal/wire"
)

func TestMachinesThatMayFail(t *testing.T) {
	type cluster struct {
		masters client.ClusterStatus
		o       wire.Overview
		volume  client.Volume
		store   wire.StoreStatus
	}
	coded := func(c *cluster, servers ...string) {
		c.volume.Erasure = &client.ErasureVolume{Scheme: "2+1"}
		for _, server := range servers {
			c.volume.Erasure.Shards = append(c.volume.Erasure.Shards, client.ErasureShard{Server: server, State: "intact"})
		}
	}
	for name, c := range map[string]struct {
		change func(*cluster)
		want   int
	}{
		"all is well":                {func(*cluster) {}, 1},
		"a master is stuck":          {func(c *cluster) { c.masters.Members[0].Trouble = "makes no progress" }, 0},
		"a master is down":           {func(c *cluster) { c.masters.Members[0].MissingSeconds = 5 }, 0},
		"two masters on one machine": {func(c *cluster) { c.masters.Members[0].Address = "b:2" }, 0},
		"a copy is missing":          {func(c *cluster) { c.volume.Copies = c.volume.Copies[:1] }, 0},
		"all copies are missing":     {func(c *cluster) { c.volume.Copies = nil }, 0},
		"two copies on one machine":  {func(c *cluster) { c.volume.Copies[1].Server = "a:2" }, 0},
		"a copy is catching up":      {func(c *cluster) { c.o.Settling = true }, 0},
		"metadata has one copy":      {func(c *cluster) { c.store.Copies = 1 }, 0},
		"metadata is degraded":       {func(c *cluster) { c.store.Degraded = "c:1" }, 0},
		"an external database":       {func(c *cluster) { c.store.Copies = 0 }, 1},
		"a shard on each machine":    {func(c *cluster) { coded(c, "a:1", "b:1", "c:1") }, 1},
		"two shards on one machine":  {func(c *cluster) { coded(c, "a:1", "b:1", "b:2") }, 0},
		"a shard is damaged":         {func(c *cluster) { coded(c, "a:1", "b:1", "c:1"); c.volume.Erasure.Shards[2].State = "damaged" }, 0},
		"an empty volume":            {func(c *cluster) { c.volume.Copies = []client.VolumeCopy{{Server: "a:1"}} }, 1},
	} {
		three := cluster{o: wire.Overview{DefaultReplication: "001"}, store: wire.StoreStatus{Copies: 3, UsedBy: []string{"a:1"}},
			volume: client.Volume{Copies: []client.VolumeCopy{{Server: "a:1", FileCount: 1}, {Server: "b:1", FileCount: 1}}}}
		for _, address := range []string{"a:1", "b:1", "c:1"} {
			three.masters.Members = append(three.masters.Members, client.Member{Address: address, Voter: true})
			three.o.Servers = append(three.o.Servers, wire.ServerOverview{Role: wire.RoleVolume, Address: address})
		}
		c.change(&three)
		if got := MachineMargin(&three.masters, &three.o, []client.Volume{three.volume}, []wire.StoreStatus{three.store}); got.Losses != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestDisksThatMayFail(t *testing.T) {
	type cluster struct {
		masters client.ClusterStatus
		o       wire.Overview
		store   wire.StoreStatus
	}
	threeMachines := func(c *cluster) {
		for i := range c.masters.Members {
			c.masters.Members[i].Machine = c.masters.Members[i].Address
		}
		c.o.Survival.Machines = []int{0, 6}
	}
	for name, c := range map[string]struct {
		change          func(*cluster)
		disks, machines int
		reason          string // of the disks
	}{
		"one machine":                     {func(*cluster) {}, 1, 0, "All data has enough copies or parity for that."},
		"no volumes yet":                  {func(c *cluster) { c.o.Survival = &wire.Survival{} }, 1, 0, "New data will be on 2 disks."},
		"shards survive two disks":        {func(c *cluster) { c.o.Survival.Disks = []int{0, 0, 6} }, 1, 0, "3 of 3 masters up. The cluster needs a majority."},
		"a converted volume":              {func(c *cluster) { c.o.Survival.Disks[0] = 1 }, 0, 0, "Some data would be lost if one disk failed now."},
		"the metadata catches up":         {func(c *cluster) { c.store.Degraded = "x" }, 0, 0, "A copy of the metadata is missing or behind."},
		"three machines":                  {threeMachines, 1, 1, "All data has enough copies or parity for that."},
		"copies are moved after a growth": {func(c *cluster) { threeMachines(c); c.o.Survival.Machines[0] = 1 }, 1, 0, "All data has enough copies or parity for that."},
		"voters are moved after a growth": {func(c *cluster) { c.o.Survival.Machines = []int{0, 6} }, 1, 0, "All data has enough copies or parity for that."},
	} {
		one := cluster{o: wire.Overview{DefaultReplication: "001", Survival: &wire.Survival{Machines: []int{6}, Disks: []int{0, 6}}},
			store: wire.StoreStatus{Copies: 3, UsedBy: []string{"127.0.0.1:1"}}}
		for _, address := range []string{"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"} {
			one.masters.Members = append(one.masters.Members, client.Member{Address: address, Voter: true, Machine: "a"})
			one.o.Servers = append(one.o.Servers, wire.ServerOverview{Role: wire.RoleVolume, Address: address, Machine: "a"})
		}
		c.change(&one)
		stores := []wire.StoreStatus{one.store}
		disks, machines := DiskMargin(&one.masters, &one.o, stores), MachineMargin(&one.masters, &one.o, nil, stores)
		if disks != (Margin{c.disks, c.reason}) || machines.Losses != c.machines {
			t.Errorf("%s: disks %+v, machines %+v", name, disks, machines)
		}
	}
}

func TestMachineMayStopOnlyWithAMargin(t *testing.T) {
	for _, c := range []struct {
		kind   Kind
		losses int
		may    bool
	}{{Orphans, 1, true}, {Orphans, 0, false}, {MasterUnfit, 1, false}} {
		if err := MayStop([]Problem{New(c.kind, nil)}, Margin{Losses: c.losses}); (err == nil) != c.may {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestMarginOfASet(t *testing.T) {
	s := healthyStore()
	var volumes []client.Volume
	for _, server := range []string{"a:1", "a:2", "b:1", "b:2", "c:1", "c:2"} {
		volumes = append(volumes, client.Volume{Primary: server, Column: wire.Column{Set: 1, Data: 4, Parity: 2},
			Copies: []client.VolumeCopy{{Server: server, FileCount: 1}}})
	}
	for lacking, want := range []int{1, 0} {
		volumes[0].Gaps.Lacking = uint32(lacking)
		if got := MachineMargin(&s.ClusterStatus, &s.Overview, volumes, nil); got.Losses != want {
			t.Errorf("with %d gaps: %+v, want %d", lacking, got, want)
		}
	}
}
