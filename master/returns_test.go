package master

import (
	"testing"
	"time"

	"weed/internal/wire"
	"weed/master/state"
)

// A server that was only stalled sends no new full report. Its copy is taken back without waiting for a pulse, which never comes here.
func TestStalledMemberIsTakenBackAtOnce(t *testing.T) {
	f := start(t, nil)
	a, b, _ := paired(f, 0)
	a.drop(1, b.url)
	a.beat(false)
	f.report(a, b)
	f.wantHolders(1, a, b)
}

func TestNewcomerWaitsUntilItIsRecorded(t *testing.T) {
	f := start(t, func(c *Config) { c.Pulse = time.Hour })
	first := f.joined("dc1", "r1", 8)
	goOn := first.standStill()
	second := f.joined("dc1", "r1", 8)
	f.pass(time.Second) // the leader uses its list of servers for a moment, whatever changes
	grown := f.waiting("GET", "/vol/grow?count=1&dataNode="+second.url)
	f.expect("the volume to be on record", f.m.node.Machine.LastVolumeID() == 1)
	told := first.beat(false)
	if second.holds() != 0 {
		t.Error("the newcomer got a volume before the other server had recorded it")
	}
	first.locked(func() { first.hb.Fellows = told.Fellows.Hash })
	first.beat(false)
	f.expect("the newcomer to get its volume", second.holds() == 1)
	grown().want(t, 200, "")
	goOn()
}

// The primary leaves a dead member out only when its promise has run out. A new blob need not wait for that.
func TestPutDoesNotWaitForAMemberThatIsDown(t *testing.T) {
	f := start(t, nil)
	a, b, _ := paired(f, 1)
	b.leave()
	f.post(wire.PathStalled+"?volumeId=1&server="+a.url).want(t, 200, `"elsewhere":true`)
}

func TestReturnedServerLeadsItsShare(t *testing.T) {
	f := start(t, nil)
	a, b := f.joined("dc1", "r1", 40), f.joined("dc1", "r1", 40)
	f.get("/vol/grow?replication=001&count=6").want(t, 200, `"count":6`)
	a.beat(false)
	b.leave()
	for id := range uint32(6) {
		a.drop(id+1, b.url)
	}
	a.beat(false)
	b.comeBack()
	f.pulses(4, a, b)
	leads := 0
	for v := range f.m.node.Machine.View().VolumesOn(state.ServerID(b.url)) {
		if string(v.Primary) == b.url {
			leads++
		}
	}
	f.expect("each server to lead three volumes", leads == 3 && len(f.writables()) == 6 && len(f.m.leadership.Latest().Redundancy.Summary().Transfers) == 0)
}
