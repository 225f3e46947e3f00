package problems

import (
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/internal/wire"
)

func TestWeights(t *testing.T) {
	type cluster struct {
		client.ClusterStatus
		wire.Overview
	}
	warn := func(kind string) func(*cluster) {
		return func(c *cluster) { c.StoreWarnings = []wire.StoreWarning{{Kind: kind}} }
	}
	gateways := func(unready ...string) func(*cluster) {
		return func(c *cluster) {
			for _, reason := range unready {
				c.Servers = append(c.Servers, wire.ServerOverview{Role: wire.RoleGateway, Unready: reason})
			}
		}
	}
	for name, c := range map[string]struct {
		change func(*cluster)
		want   string
	}{
		"healthy":                       {func(*cluster) {}, ""},
		"no leader":                     {func(c *cluster) { c.Leader = "" }, "unsafe error"},
		"a voter is missing":            {func(c *cluster) { c.Members = []client.Member{{Voter: true, MissingSeconds: 1}} }, "unsafe error"},
		"a standby is missing":          {func(c *cluster) { c.Members = []client.Member{{MissingSeconds: 1}} }, "error"},
		"a copy catches up":             {func(c *cluster) { c.Settling = true }, "unsafe warning"},
		"a volume stays degraded":       {func(c *cluster) { c.Settling, c.Troubles = true, []wire.Trouble{{Volumes: 1}} }, "unsafe error"},
		"a failed disk that is rebuilt": {func(c *cluster) { c.Servers[0].Disks[0].State = "failed" }, "error"},
		"too few disks have space":      {func(c *cluster) { c.Servers[0].Disks[0].State, c.Servers[1].Disks[0].State = "full", "full" }, "unsafe error, error, error"},
		"the metadata lacks a copy":     {warn(wire.StoreDegraded), "unsafe warning"},
		"one gateway lacks its store":   {gateways("", "no database"), "error"},
		"all gateways lack their store": {gateways("no database", "no database"), "unsafe error"},
		"two disks are one drive": {func(c *cluster) {
			c.Servers[0].Disks[0], c.Servers[1].Disks[0] = wire.Disk{Dir: "/a", SharedDevice: "sda"}, wire.Disk{Dir: "/b", SharedDevice: "sda"}
		}, "error"},
		"the other of them is replaced": {func(c *cluster) { c.Servers[0].Disks[0] = wire.Disk{Dir: "/a", SharedDevice: "sda"} }, ""},
		"a mirror is away":              {warn(wire.StoreSiteTrouble), "warning"},
		"the store is exposed":          {func(c *cluster) { c.Exposed = true }, "error"},
		"a backup has failed":           {func(c *cluster) { c.Backup.Failure = "no space" }, "warning"},
	} {
		now := cluster{client.ClusterStatus{Leader: "a:1"}, wire.Overview{DefaultReplication: "001"}}
		for range 3 {
			now.Servers = append(now.Servers, wire.ServerOverview{Role: wire.RoleVolume, FreeSlots: 1, Disks: []wire.Disk{{SpareBytes: 1 << 30}}})
		}
		c.change(&now)
		var got []string
		for _, p := range Of(&now.ClusterStatus, &now.Overview, time.Now()) {
			got = append(got, map[bool]string{true: "unsafe "}[p.Unsafe]+string(p.Weight))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: %q, want %s", name, got, c.want)
		}
	}
}

func TestUnreadableDataComesFirstAtOnce(t *testing.T) {
	s := healthyStore()
	s.Survival = &wire.Survival{Unreadable: 1} // as for a moment while the members of a volume change
	if found := s.findings(); len(found) > 0 {
		t.Errorf("a store that has lost nothing has %+v", found)
	}
	faults[DiskBroken](s)
	if found := s.findings(); len(found) != 2 || found[0].Kind != VolumesUnreadable {
		t.Errorf("with a broken disk: %+v", found)
	}
}
