package master

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/state"
)

// machine starts the volume servers of a machine's disks.
func (f *fixture) machine(name string, disks, machines int) (servers []*volumeServer) {
	f.Helper()
	for range disks {
		v := f.volumeServer("dc1", "r1", 40)
		v.hb.Machine, v.hb.Machines, v.hb.Identity = name, machines, v.url
		v.beat(true)
		servers = append(servers, v)
	}
	return servers
}

// machinesOf returns the machines of a volume's members, as in "ab".
func (f *fixture) machinesOf(id blob.VolumeID) string {
	var names []string
	for _, member := range f.record(id).Members {
		s, _ := f.m.node.Machine.Server(member)
		names = append(names, s.Machine)
	}
	slices.Sort(names)
	return strings.Join(names, "")
}

func (f *fixture) survival() wire.Survival {
	f.Helper()
	var o wire.Overview
	f.get(wire.PathOverview).want(f, 200, `"survival"`).into(f, &o)
	if o.VolumeSizeLimitBytes == 0 {
		f.Error("the overview lacks the size limit, which a mirror needs for its own limit")
	}
	return *o.Survival
}

// spreadPulses is enough for the warm-up of a leader, and for moving a few copies to other machines.
const spreadPulses = 4

// awaitsSurvival gives the copies the time to spread. It wants so many copies on the servers, and volumes that survive as the lists say.
func (f *fixture) awaitsSurvival(servers []*volumeServer, copies int, machines, disks []int) {
	f.Helper()
	f.pulses(spreadPulses, servers...)
	held := 0
	for _, v := range servers {
		held += v.holds()
	}
	if s := f.survival(); held != copies || !slices.Equal(s.Machines, machines) || !slices.Equal(s.Disks, disks) || s.Unreadable != 0 {
		f.Fatalf("%d copies and %+v, want %d copies, machines %v and disks %v", held, s, copies, machines, disks)
	}
}

func TestOneMachineGrowsIntoThree(t *testing.T) {
	f := start(t, nil)
	a := f.machine("a", 4, 0)
	f.get("/vol/grow?replication=001&count=6").want(t, 200, "")
	f.get("/vol/grow?replication=002&count=2").want(t, 200, "")
	f.get("/vol/grow?replication=004&count=1").want(t, 500, "the machine a has free slots on 4. Add or replace a disk")
	f.get("/dir/status").want(t, 200, `"Machine":"a"`)
	f.awaitsSurvival(a, 18, []int{8}, []int{0, 6, 2})

	all := slices.Concat(a, f.machine("b", 2, 3), f.machine("c", 2, 3))
	f.awaitsSurvival(all, 18, []int{0, 6, 2}, []int{0, 6, 2})
}

// The next machine of a restart one by one must not be stopped while it has all copies of a volume.
func TestNotSyncedUntilCopiesAreSpread(t *testing.T) {
	f := start(t, nil)
	all := f.machine("a", 2, 0)
	f.get("/vol/grow?replication=001&count=1").want(t, 200, "")
	f.get("/vol/grow?replication=000&count=1").want(t, 200, "")
	f.pulses(1, all...)
	f.get("/cluster/synced").want(t, 200, "")

	b := f.volumeServer("dc1", "r1", 40)
	b.hb.Machine, b.hb.Identity = "b", b.url
	f.clock.Hold(func() {
		defer b.standStill()()
		b.beat(true)
		f.get("/cluster/synced").want(t, 503, "volume 1 has all its copies on the machine of")
	})
	f.pulses(spreadPulses, append(all, b)...)
	f.get("/cluster/synced").want(t, 200, "")
	if !strings.Contains(f.machinesOf(1), "b") {
		t.Errorf("volume 1 is on %s", f.machinesOf(1))
	}
}

// The leader is lost when the new copy is a member, and the old copy still is.
func TestSpreadIsResumed(t *testing.T) {
	f := start(t, nil)
	all := f.machine("a", 2, 0)
	f.get("/vol/grow?replication=001&count=1").want(t, 200, "")
	all = append(all, f.machine("b", 1, 0)...)
	f.pulses(2, all[:2]...) // the new member does not report its copy, so no member is removed
	f.expect("the new member", f.machinesOf(1) == "aab")
	f.stop()
	f.run()
	for _, v := range all {
		v.beat(true)
	}
	f.awaitsSurvival(all, 2, []int{0, 1}, []int{0, 1})
}

func TestMachinesThatHaveNotReportedCount(t *testing.T) {
	f := start(t, nil)
	f.machine("a", 2, 3)
	f.get("/vol/grow?replication=001&count=1").want(t, 500, "dc1/r1 has 3 machines, so one machine may hold only 1 of the 2 copies")
	f.machine("b", 2, 3)
	f.get("/vol/grow?replication=001&count=8").want(t, 200, "")
	for id := blob.VolumeID(1); id <= 8; id++ {
		if got := f.machinesOf(id); got != "ab" {
			t.Errorf("volume %d is on %s", id, got)
		}
	}
}

func TestMachineThatIsDownCountsUntilItIsDrained(t *testing.T) {
	f := start(t, nil)
	a, b := f.machine("a", 2, 0), f.machine("b", 2, 0)
	b[0].leave()
	b[1].leave()
	f.pulses(2, a...)
	f.expect("one record to be removed", f.m.node.Machine.View().ServerCount() == 3)
	f.get("/vol/grow?replication=001&count=1").want(t, 500, "Machines with free slots there: a.")
	for s := range f.m.node.Machine.View().Servers() {
		if s.Machine == "b" {
			f.post("/server/drain?server="+string(s.ID)).want(t, 200, "")
		}
	}
	f.expect("two copies on one machine", f.get("/vol/grow?replication=001&count=1").status == 200)
}

func TestRepairsAndMovesKeepMachinesApart(t *testing.T) {
	f := start(t, func(c *Config) { c.RepairDelay = time.Second })
	a, b := f.machine("a", 1, 0), f.machine("b", 1, 0)
	f.get("/vol/grow?replication=001&count=1").want(t, 200, "")
	a = append(a, f.machine("a", 1, 0)...)
	f.post("/vol/move?volumeId=1&from="+b[0].url+"&to="+a[1].url).want(t, 409, "choose a server of another machine")
	if r := f.post("/server/drain?server=" + b[0].url); !strings.Contains(r.body, "one machine may hold only 1") {
		t.Errorf("the only disk of a machine is drained: %d %s", r.status, r.body)
	}
	b[0].leave()
	a[0].drop(1, b[0].url)
	f.pulses(2, a...)
	f.expect("the repair to be refused", strings.Contains(f.get("/vol/status").body, "one machine may hold only 1"))
	f.awaitsSurvival(append(a, f.machine("b", 1, 0)...), 2, []int{0, 1}, []int{0, 1})
}

func TestMachineIsRefusedUntilAllMastersKnowMachines(t *testing.T) {
	t.Parallel()
	if state.MachineKind != wire.MachineKinds {
		t.Fatalf("volume servers ask for %d kinds, and masters for %d", wire.MachineKinds, state.MachineKind)
	}
	masters := trio(t)
	leader := masters[0]
	masters[2].stop()
	leader.joined("dc1", "r1", 10)
	if needed, _ := leader.m.node.Machine.Format(); needed != state.FirstFormat {
		t.Errorf("a cluster without machines has format %d", needed)
	}
	hb, _ := json.Marshal(wire.Heartbeat{URL: leader.volumeServer("dc1", "r1", 1).url, Machine: "a", Max: 1, Incarnation: 1, Sequence: 1, Full: true})
	leader.do("POST", wire.PathHeartbeat, "application/json", string(hb)).want(t, 409, "the masters "+masters[2].cfg.Address+" don't respond")
}

// The first put comes while only two of four disks have reported.
func TestLateDisksGetVolumes(t *testing.T) {
	f := start(t, nil)
	disks := f.machine("a", 2, 1)
	f.assign("?replication=001")
	disks = append(disks, f.machine("a", 2, 1)...)
	f.report(disks...)
	used := map[state.ServerID]bool{}
	for range 2 * len(disks) {
		id, _ := blob.ParseFileID(f.assign("?replication=001").FID)
		for _, member := range f.record(id.Volume).Members {
			used[member] = true
		}
	}
	f.expect("puts to reach all disks", len(used) == len(disks))
}
