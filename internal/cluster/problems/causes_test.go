package problems

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/internal/wire"
)

func TestFindings(t *testing.T) {
	olderTrouble := func(s *store, reason string) {
		s.Troubles = append(s.Troubles, wire.Trouble{Volumes: 4, Diagnosis: wire.Diagnosis{Reason: reason}})
	}
	const lacking = "it has 1 of 2 copies, so it accepts no new blobs: volume.replicate creates the missing copies now"
	for name, c := range map[string]struct {
		fault func(*store)
		want  string // the kinds of the findings, each with its effects
	}{
		"a dead machine, and damage elsewhere": {func(s *store) {
			faults[MachineDown](s)
			olderTrouble(s, lacking)
			olderTrouble(s, "the copy on b:8080 is read-only, damaged")
		}, "machine_down[server_down master_down copies_missing] copies_damaged[]"},
		"a dead disk with a master on it": {func(s *store) {
			s.Members[0].Machine, s.Members[0].MissingSeconds, s.Servers[0].DownSince = "nas", 1, 1
			s.StateDisks = []wire.ServerDisk{{Server: "a:8080", Machine: "nas", Role: wire.RoleMachine, Disk: wire.Disk{Dir: "/d2", State: "missing"}}}
			s.Members[1].Trouble = "has a full disk, at /d2/member"
			faults[MetadataDegraded](s)
			faults[CopiesMissing](s)
		}, "disk_broken[server_down master_down copies_missing metadata_degraded] master_unfit[]"},
		"the master of a dead disk joins again from another disk": {func(s *store) {
			s.Members[0] = client.Member{Address: "a:9334", Machine: "nas"}
			s.StateDisks = []wire.ServerDisk{{Server: "a:8080", Machine: "nas", Role: wire.RoleMachine, Disk: wire.Disk{Dir: "/d2", State: "failed"}}}
			faults[MetadataDegraded](s)
		}, "disk_broken[metadata_degraded]"},
		"a full disk with the state of two servers": {func(s *store) {
			s.StateDisks = []wire.ServerDisk{{Server: "a:8888", Role: wire.RoleFiler, Disk: wire.Disk{Dir: "/data/filer", State: "full", HoldsState: true}},
				{Server: "a:9333", Role: wire.RoleMaster, Disk: wire.Disk{Dir: "/data/master", State: "full", HoldsState: true}}}
			s.StoreWarnings = []wire.StoreWarning{{Kind: wire.StoreDegraded, What: "The metadata lacks a healthy copy: a:9333 has a damaged copy or a full disk."}}
			s.Members[0].Trouble, s.Members[1].Trouble, s.Settling = "has a full disk", "has a failed disk", true
		}, "disk_full[disk_full metadata_degraded master_unfit settling] master_unfit[]"},
		"unreadable volumes come before full disks": {func(s *store) {
			faults[TooFewDisks](s)
			faults[CopiesOnBadDisk](s)
			olderTrouble(s, "it has 3 of its 6 shards (missing or damaged on a:8080), but needs 4, so some blobs can't be read")
		}, "volumes_unreadable[] too_few_disks[] disk_full[copies_on_bad_disk] disk_full[]"},
		"a dead disk hides neither lost data nor a stuck repair": {func(s *store) {
			faults[DiskBroken](s)
			faults[VolumesUnreadable](s)
			faults[RepairStuck](s)
		}, "volumes_unreadable[] disk_broken[] repair_stuck[]"},
		"a master that is down costs no copy": {func(s *store) { faults[MasterDown](s); olderTrouble(s, lacking) }, "master_down[] copies_missing[]"},
		"the kind counts, and not the words": {func(s *store) {
			faults[CopiesDamaged](s)
			s.Troubles[0].Reason = lacking
		}, "copies_damaged[]"},
	} {
		s := healthyStore()
		c.fault(s)
		var got []string
		for _, f := range s.findings() {
			var effects []Kind
			for _, p := range f.Effects {
				effects = append(effects, p.Kind)
			}
			got = append(got, fmt.Sprint(f.Kind, effects))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s:\n got %s\nwant [%s]", name, got, c.want)
		}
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
