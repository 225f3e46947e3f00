package problems

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/internal/wire"
)

func TestOneCauseGivesOneBanner(t *testing.T) {
	lacking := wire.Trouble{Volumes: 4, Reason: "it has 1 of 2 copies, so it accepts no new blobs: volume.replicate creates the missing copies now"}
	damaged := wire.Trouble{Volumes: 1, Reason: "the copy on 10.0.0.30:8080 is read-only, damaged"}
	healthy := wire.ServerOverview{Role: wire.RoleVolume, FreeSlots: 1, Address: "10.0.0.30:8080"}
	for want, c := range map[string]struct {
		masters client.ClusterStatus
		servers []wire.ServerOverview
	}{
		"The machine 10.0.0.3 is down.": {
			client.ClusterStatus{Leader: "a:1", Members: []client.Member{{Address: "10.0.0.3:9333", MissingSeconds: 9}}, Advice: []string{"start 10.0.0.3:9333 again"}},
			[]wire.ServerOverview{{Role: wire.RoleVolume, Address: "10.0.0.3:8080", DownSince: 1}, {Role: wire.RoleGateway, Address: "10.0.0.3:8333", DownSince: 1}},
		},
		"The disk of /b on 10.0.0.3:8080 has failed.": {
			client.ClusterStatus{Leader: "a:1"},
			[]wire.ServerOverview{{Role: wire.RoleVolume, Address: "10.0.0.3:8080", Disks: []wire.Disk{{Dir: "/b", State: "failed"}}}},
		},
	} {
		o := wire.Overview{Servers: append(c.servers, healthy), Troubles: []wire.Trouble{lacking, damaged}}
		got := ByCause(Of(&c.masters, &o, time.Now()), append(MasterServers(&c.masters, time.Now()), o.Servers...))
		if len(got) != 2 || got[0].What != want || !strings.Contains(fmt.Sprint(got[0].Effects), "Degraded: 4 volumes") || !strings.Contains(got[1].Then, "damaged") {
			t.Errorf("%s: %+v", want, got)
		}
	}
}

func TestAdviceForABrokenDisk(t *testing.T) {
	for _, c := range []struct {
		disk      wire.Disk
		want, not string
	}{
		{wire.Disk{Volumes: 1}, "mount an empty disk at the same path, and run disk.replace. It has the only copy of 1 volume", "stop the server"},
		{wire.Disk{Volumes: 1, HoldsState: true}, "stop the server, change the disk, and start the server", " disk.drain"},
		{wire.Disk{HoldsState: true}, "restore a backup", "disk.forget"},
		{wire.Disk{Use: wire.DiskRemoved, Reason: "another disk has taken its path"}, "another disk has taken its path", "by itself"},
	} {
		c.disk.State = "failed"
		if got := OfDisk("10.0.0.3:8080", &c.disk).Then; !strings.Contains(got, c.want) || strings.Contains(got, c.not) {
			t.Errorf("%+v: %s", c.disk, got)
		}
	}
}

func TestFullStateDiskGivesOneBanner(t *testing.T) {
	full := wire.Disk{Dir: "/data", State: "full", HoldsState: true}
	for _, o := range []wire.Overview{
		{Servers: []wire.ServerOverview{{Role: wire.RoleVolume, Address: "10.0.0.3:8080", Disks: []wire.Disk{full}}}, Settling: true},
		{StateDisks: []wire.ServerDisk{{Server: "10.0.0.3:8888", Role: wire.RoleFiler, Disk: wire.Disk{Dir: "/data/filer", State: "full", HoldsState: true}},
			{Server: "10.0.0.3:9333", Role: wire.RoleMaster, Disk: wire.Disk{Dir: "/data/master", State: "full", HoldsState: true}}},
			Troubles: []wire.Trouble{{Volumes: 4, Reason: "it has 1 of 2 copies: volume.replicate creates the missing copies now"}}},
	} {
		o.StoreWarnings = []wire.StoreWarning{{What: "The metadata lacks a healthy copy: 10.0.0.3:9333 has a damaged copy or a full disk."}}
		o.Servers = append(o.Servers, wire.ServerOverview{Role: wire.RoleVolume, Address: "10.0.0.1:8080", FreeSlots: 1})
		masters := client.ClusterStatus{Leader: "a:1", Advice: []string{"the master 10.0.0.3:9333 has a full disk, at /data/master/raft: free some space there",
			"the master 10.0.0.4:9333 has a failed disk, at /data/master/raft"}}
		got := ByCause(Of(&masters, &o, time.Now()), Servers(&o))
		if len(got) != 2 || !strings.HasSuffix(got[0].What, "is full.") || !strings.Contains(got[1].What, "10.0.0.4") {
			t.Errorf("%+v", got)
		}
	}
}

func TestMasterOnALostDiskIsAnEffect(t *testing.T) {
	o := wire.Overview{Servers: []wire.ServerOverview{{Role: wire.RoleVolume, Address: "a:1", FreeSlots: 1}},
		StateDisks: []wire.ServerDisk{{Server: "a:2", Role: wire.RoleMachine, Disk: wire.Disk{Dir: "/d2", State: "missing"}}}}
	masters := client.ClusterStatus{Leader: "a:3", Advice: []string{"the master a:4 has lost its directory /d2/member/raft", "the master a:5 has a full disk at /d20/member"}}
	if got := ByCause(Of(&masters, &o, time.Now()), Servers(&o)); len(got) != 2 || len(got[0].Effects) != 1 || !strings.Contains(got[1].What, "/d20") {
		t.Errorf("%+v", got)
	}
}

func TestCommandNamesTheServerOnlyIfNeeded(t *testing.T) {
	o := wire.Overview{Servers: []wire.ServerOverview{{Role: wire.RoleVolume, Address: "a:1", FreeSlots: 1, Disks: []wire.Disk{{Dir: "/my disk", State: "failed"}, {Dir: "/b"}}}}}
	for _, want := range []string{"weed disk replace '/my disk'", "weed disk replace a:1 '/my disk'"} {
		if got := Of(&client.ClusterStatus{Leader: "a:2"}, &o, time.Now()); len(got) != 1 || got[0].Command != want {
			t.Errorf("got %+v, want %s", got, want)
		}
		o.Servers = append(o.Servers, wire.ServerOverview{Role: wire.RoleVolume, Address: "b:1", Disks: []wire.Disk{{Dir: "/my disk"}}})
	}
}
