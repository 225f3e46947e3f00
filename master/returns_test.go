package master

import (
	"testing"
	"time"

	"weed/internal/wire"
	"weed/master/state"
)

// A server that was only stalled sends no new full report. Its copy is taken back without waiting for a pulse, which never comes here.
func TestStalledMemberIsTakenBackAtOnce(t *testing.T) {
	f := start(t, func(c *Config) { c.Pulse = time.Hour })
	a, b, _ := paired(f, 0)
	a.drop(1, b.url)
	a.beat(false)
	f.awaits(1, []*volumeServer{a, b})
}

func TestNewcomerWaitsUntilItIsRecorded(t *testing.T) {
	f := start(t, func(c *Config) { c.Pulse = time.Hour })
	first := f.joined("dc1", "r1", 8)
	goOn := first.standStill()
	second := f.joined("dc1", "r1", 8)
	f.clock.advance(time.Second) // the leader uses its list of servers for a moment, whatever changes
	grown := make(chan reply, 1)
	go func() { grown <- f.get("/vol/grow?count=1&dataNode=" + second.url) }()
	f.eventually("the volume to be on record", func() bool { return f.m.node.Machine.LastVolumeID() == 1 })
	var told wire.HeartbeatReply
	for range 20 { // each takes longer than the order would
		told = first.beat(false)
	}
	if second.holds() != 0 {
		t.Error("the newcomer got a volume before the other server had recorded it")
	}
	first.locked(func() { first.hb.Fellows = told.Fellows.Hash })
	first.beat(false)
	f.eventually("the newcomer to get its volume", func() bool { return second.holds() == 1 })
	(<-grown).want(t, 200, "")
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
	f.eventually("each server to lead three volumes", func() bool {
		a.beat(false)
		b.beat(false)
		leads := 0
		for v := range f.m.node.Machine.View().VolumesOn(state.ServerID(b.url)) {
			if string(v.Primary) == b.url {
				leads++
			}
		}
		return leads == 3 && len(f.writables()) == 6 && f.m.leadership.Latest().Repair.Copies.Count() == 0
	})
}
