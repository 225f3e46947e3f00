package master

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/reconcile"
)

// setPlacement carries out wire.PathVolumePlacement. v.mu is held.
func (v *volumeServer) setPlacement(body []byte, answer func(int, any)) {
	var order wire.SetPlacement
	_ = json.Unmarshal(body, &order)
	v.adopt(order.Config)
	if info, held := v.volumes[order.Config.ID]; held {
		p, _ := blob.ParsePlacement(order.Replication)
		info.ReplicaPlacement = wire.ReplicaPlacement{SameRackCount: int(p.Servers), DiffRackCount: int(p.Racks), DiffDataCenterCount: int(p.DataCenters)}
		v.volumes[info.ID] = info
	}
	answer(200, struct{}{})
}

// upgrade makes servers answer as those do that can change a placement.
func upgrade(servers ...*volumeServer) {
	for _, v := range servers {
		v.locked(func() { v.hb.Identity = strings.Repeat("0", 27) + v.url[len(v.url)-5:] })
	}
}

// changed gives a change the time to end. It wants volume 1 with a replication, on the holders and on none of the others.
func (f *fixture) changed(replication string, holders []*volumeServer, others ...*volumeServer) {
	f.Helper()
	f.pulses(2, slices.Concat(holders, others)...)
	if v := f.record(1); v.Placement.String() != replication || !v.Change.Exists() || v.Change.Pending() {
		f.Fatalf("%+v, want the replication %s", v, replication)
	}
	if got := f.membersOf(1); !slices.Equal(got, urlsOf(holders...)) {
		f.Fatalf("the members are %v, want %v", got, urlsOf(holders...))
	}
	for _, v := range holders {
		if p := v.copies()[1].ReplicaPlacement; p.SameRackCount != int(replication[2]-'0') || p.DiffRackCount != int(replication[1]-'0') {
			f.Errorf("the copy on %s has the placement %+v", v.url, p)
		}
	}
	for _, v := range others {
		if v.holds() > 0 {
			f.Errorf("%s still has a copy", v.url)
		}
	}
}

func TestCopiesAreRefused(t *testing.T) {
	f := start(t, nil)
	a, b, _ := paired(f, 0)
	upgrade(a)
	f.post("/vol/copies?replication=000").want(t, 409, "too old to change a replication: "+b.url+". Upgrade")
	upgrade(b)
	f.post("/vol/copies?replication=002").want(t, 409, "needs copies on 3 servers of one rack")
	f.post("/vol/copies?replication=100").want(t, 409, "needs copies in 2 data centers")
	f.post("/vol/copies").want(t, 406, "replication")
	f.post("/vol/copies?replication=000&volumeId=").want(t, 406, "volume")
	f.post("/vol/copies?replication=000&volumeId=9").want(t, 404, "volume 9 not found")
	f.post("/vol/copies?replication=000&collection=none").want(t, 404, "not found")
	f.post("/vol/copies?replication=000&from=002").want(t, 200, `"volumes":0`)
	f.post("/vol/copies?replication=000&dry=true").want(t, 200, `"volumes":1,"unchanged":0,"weakened":1,"copyBytes":0,"freeBytes":800`)
	if f.m.node.Machine.HasChanges() {
		t.Error("a change is on record")
	}
}

func TestCopiesNeedAllMasters(t *testing.T) {
	t.Parallel()
	masters := trio(t)
	leader := masters[0]
	a, b := leader.volumeServer("dc1", "r1", 40), leader.volumeServer("dc1", "r1", 40)
	upgrade(a, b)
	leader.at(a, b)
	leader.get("/vol/grow?count=1").want(t, 200, "")
	masters[2].stop()
	leader.post("/vol/copies?replication=001").want(t, 409, masters[2].cfg.Address+" don't respond, or are too old")
	if leader.m.node.Machine.HasChanges() {
		t.Error("a change is on record")
	}
}

// The old placement stays in force while the copy is made, and a restart of the master forgets nothing.
func TestCopiesMoveToAnotherRack(t *testing.T) {
	f := start(t, nil)
	a, b, _ := paired(f, 0)
	c := f.joined("dc1", "r2", 40)
	upgrade(a, b, c)
	a.locked(func() { a.stuck = true })
	f.post("/vol/copies?replication=010").want(t, 200, `"weakened":0,"copyBytes":800,"freeBytes":800`)
	f.pulses(1, a, b, c)
	f.expect("the copy", c.holds() == 1)
	f.get("/vol/copies/status?replication=010").want(t, 200, `"left":1,"copying":[{"volumeId":1,"to":"`+c.url)
	if fid := f.assign("?replication=001").FID; !strings.HasPrefix(fid, "1,") {
		t.Errorf("the volume takes no blobs while it is copied: %s", fid)
	}
	f.stop()
	a.locked(func() { a.stuck = false })
	f.run()
	for _, v := range []*volumeServer{a, b, c} {
		v.beat(true)
	}
	f.changed("010", []*volumeServer{a, c}, b)
	f.get("/vol/copies/status?replication=010").want(t, 200, `"left":0`)
}

func TestFewerCopiesKeepTheSoundOne(t *testing.T) {
	f := start(t, nil)
	a, b, _ := paired(f, 0)
	upgrade(a, b)
	damaged := a.copies()[1]
	damaged.ReadOnly, damaged.ReadOnlyReason = true, "damaged"
	a.set(damaged)
	a.answers(wire.PathVolumePlacement, 503) // a damaged log is not written
	a.beat(false)
	f.post("/vol/copies?replication=000").want(t, 200, `"volumes":1`)
	f.changed("000", []*volumeServer{b}, a)
}

// A member that is away while it is left out comes back with its copy, which is deleted then. An orphan replica that was no
// member during the change stays.
func TestFewerCopiesWithServerAway(t *testing.T) {
	f := start(t, nil)
	a, b, others := paired(f, 1)
	c := others[0]
	upgrade(a, b, c)
	c.set(volumeInfo(1, "", func(i *wire.VolumeInfo) { i.ReplicaPlacement.SameRackCount, i.FileCount = 1, 1 }))
	c.beat(false)
	b.answers(wire.PathVolumeDelete, 503)
	f.post("/vol/copies?replication=000").want(t, 200, `"volumes":1`)
	f.pulses(2, a, b, c)
	f.expect("b to be left out", len(f.record(1).Members) == 1)
	b.leave()
	f.pulses(1, a, c)
	f.expect("the end", !f.record(1).Change.Pending())
	b.answers(wire.PathVolumeDelete, 0)
	b.comeBack()
	f.pulses(1, a, b, c)
	f.expect("b to delete its copy", b.holds() == 0)
	if a.holds() != 1 || c.holds() != 1 {
		t.Errorf("a has %d copies, and c %d", a.holds(), c.holds())
	}
}

// The masters lose their records when only one of two copies has the new placement.
func TestCopiesChangeSurvivesLostRecords(t *testing.T) {
	for _, behind := range []int{0, 1} {
		f := start(t, nil)
		a, b, _ := paired(f, 0)
		both := []*volumeServer{a, b}
		upgrade(a, b)
		f.stop()
		info := both[behind].copies()[1]
		info.ReplicaPlacement.SameRackCount = 0
		both[behind].set(info)
		f.cfg.MetaDir = t.TempDir()
		f.run()
		a.comeBack()
		f.expect("b to be awaited", len(f.m.leadership.Leading().Recovery.Awaited()) == 1)
		b.comeBack()
		f.changed("001", both)
	}
}

func TestReplicateAll(t *testing.T) {
	f := start(t, func(c *Config) { c.RepairDelay = time.Hour })
	a, b, _ := paired(f, 0)
	f.post("/vol/replicate/all").want(t, 200, `"left":0`)
	b.leave()
	a.drop(1, b.url)
	f.pulses(1, a)
	f.post("/vol/replicate/all").want(t, 200, `"stuck":[{"volumeId":1`)
	c := f.joined("dc1", "r1", 40)
	f.awaits(1, []*volumeServer{a, c})
	f.post("/vol/replicate/all").want(t, 200, `"left":0`)
}

// A repair that waits for a busy server is not reported as impossible.
func TestReplicateAllWaitsForBusyServer(t *testing.T) {
	f := start(t, func(c *Config) { c.RepairDelay = time.Hour })
	var all []*volumeServer
	for id := range uint32(3) {
		v := f.volumeServer("dc1", "r1", 1)
		v.locked(func() { v.stuck = true })
		v.set(volumeInfo(id+1, "", func(i *wire.VolumeInfo) { i.ReplicaPlacement.SameRackCount = 1 }))
		v.beat(true)
		all = append(all, v)
	}
	target := f.joined("dc1", "r1", 40)
	all = append(all, target)
	f.pulses(reconcile.UnknownPulses+1, all...)
	f.expect("three volumes that lack a copy", f.m.node.Machine.View().VolumeCount() == 3)
	f.post("/vol/replicate/all")
	f.expect("two copies", target.holds() == 2)
	f.post("/vol/replicate/all").want(t, 200, `"left":3`).want(t, 200, `"stuck":[]`)
}

// Two stores that were joined have volumes with the same ids. The orphan replica is neither filled for the change, nor taken
// for a missing copy afterwards.
func TestMoreCopiesSpareForeignBlobs(t *testing.T) {
	f := start(t, func(c *Config) { c.RepairDelay = time.Hour })
	a := f.joined("dc1", "r1", 40)
	f.get("/vol/grow?count=1").want(t, 200, "")
	foreign := f.joined("dc1", "r1", 40)
	foreign.set(volumeInfo(1, "", func(i *wire.VolumeInfo) { i.FileCount, i.MaxKey = 5, 5 }))
	foreign.beat(false)
	upgrade(a, foreign)
	f.post("/vol/copies?replication=001").want(t, 409, foreign.url+" has an orphan replica with this id")

	b := f.joined("dc1", "r1", 40)
	upgrade(b)
	f.post("/vol/copies?replication=001").want(t, 200, `"volumes":1`)
	f.pulses(2, a, b, foreign)
	f.expect("the end", !f.record(1).Change.Pending())
	f.changed("001", []*volumeServer{a, b})
	b.leave()
	a.drop(1, b.url)
	foreign.beat(true)
	f.post("/vol/adopt?volumeId=1&server="+foreign.url).want(t, 409, "has reported no copy of it")
	if got := foreign.copies()[1]; got.FileCount != 5 {
		t.Errorf("the orphan replica has become %+v", got)
	}
}

// A copy that was begun before the master and the primary restarted is completed.
func TestMoreCopiesUsePartialCopy(t *testing.T) {
	f := start(t, nil)
	a := f.joined("dc1", "r1", 40)
	f.get("/vol/grow?count=1").want(t, 200, "")
	b := f.joined("dc1", "r1", 40)
	b.locked(func() { b.followed = true })
	b.set(volumeInfo(1, "", func(i *wire.VolumeInfo) { i.FileCount, i.MaxKey = 5, 5 }))
	b.beat(false)
	upgrade(a, b)
	f.post("/vol/copies?replication=001").want(t, 200, `"volumes":1`)
	f.changed("001", []*volumeServer{a, b})
}
