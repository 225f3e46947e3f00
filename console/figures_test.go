package console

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
		if got := marginOf(&three.masters, &three.o, []client.Volume{three.volume}, []wire.StoreStatus{three.store}); got.machines != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
