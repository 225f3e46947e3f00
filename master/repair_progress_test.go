package master

import (
	"testing"
	"time"

	"weed/internal/wire"
)

// twoPairs has two volumes on the same two servers. The second server has left volume 1, and no copy advances until the test says so.
func twoPairs(t *testing.T) (f *fixture, primary, lost *volumeServer) {
	f = start(t, func(c *Config) { c.RepairDelay = time.Minute })
	primary, lost, _ = paired(f, 0)
	f.get("/vol/grow?replication=001&count=1").want(t, 200, "")
	primary.set(volumeInfo(2, "", func(i *wire.VolumeInfo) { i.ReplicaPlacement.SameRackCount, i.SizeBytes, i.FileCount = 1, 800, 3 }))
	f.warmUp(primary, lost)
	lost.leave()
	primary.locked(func() { primary.stuck = true })
	primary.drop(1, lost.url)
	return f, primary, lost
}

func (f *fixture) repairWork() wire.Work {
	f.Helper()
	var o wire.Overview
	f.get(wire.PathOverview).want(f, 200, "").into(f, &o)
	f.expect("a repair", len(o.Work) > 0 && o.Work[0].Kind == wire.WorkRepair)
	return o.Work[0]
}

func TestRepairDoesNotEndBeforeItsLastDelay(t *testing.T) {
	f, a, lost := twoPairs(t)
	c := f.joined("dc1", "r1", 40)
	f.pass(time.Minute+f.cfg.Pulse, a, c)
	a.locked(func() { a.learned = 700 })
	f.pulses(1, a, c)
	a.drop(2, lost.url)
	f.pulses(1, a, c)
	if w := f.repairWork(); !w.Running || w.Filling != c.url || w.LeftSeconds < int64((time.Minute-f.cfg.Pulse).Seconds()) {
		t.Errorf("while one copy is being filled and the other waits: %+v", w)
	}
	a.locked(func() { a.stuck = false })
	f.awaits(1, []*volumeServer{a, c})
	if w := f.repairWork(); w != (wire.Work{Kind: wire.WorkRepair, LeftBytes: 800}) {
		t.Errorf("while the last copy waits: %+v", w)
	}
}

func TestReturningCopyIsNotNamedForTheDataOfAnotherDisk(t *testing.T) {
	f, a, b := twoPairs(t)
	b.comeBack()
	f.pulses(2, a, b)
	if w := f.repairWork(); w.Filling != b.url {
		t.Errorf("while a copy returns: %+v", w)
	}
	c, d := f.joined("dc2", "r1", 40), f.joined("dc2", "r1", 40)
	f.get("/vol/grow?replication=001&count=1&dataCenter=dc2").want(t, 200, "")
	d.leave()
	c.drop(3, d.url)
	f.pulses(1, a, b, c)
	if w := f.repairWork(); w.Filling != "" || w.Running {
		t.Errorf("while another copy waits: %+v", w)
	}
}
