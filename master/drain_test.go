package master

import (
	"slices"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
)

// A server that is being emptied when the leader is lost is emptied by the next one, unless that was taken back.
func TestDrainOutlivesTheLeader(t *testing.T) {
	t.Parallel()
	masters := trio(t)
	leader := masters[0]
	a, b := leader.joined("dc1", "r1", 20), leader.joined("dc1", "r1", 20)
	leader.get("/vol/grow?replication=001&count=4").want(t, 200, "")
	c := leader.joined("dc1", "r1", 20)
	up := []*volumeServer{a, b, c}
	order := "/server/drain?server="
	// What was taken back stays so.
	leader.post(order+b.url).want(t, 200, `"draining":true`)
	leader.post(order+b.url+"&undo=true").want(t, 200, `"draining":false`)
	leader.pulses(2, up...)
	leader.post(order+a.url).want(t, 200, `"draining":true`)
	leader.stop()

	masters = leaderFirst(masters[1:])
	next := masters[0]
	for _, v := range up {
		v.f = next
		v.beat(true)
	}
	next.pulses(4, up...)
	for id := blob.VolumeID(1); id <= 4; id++ {
		if r := next.record(id); len(r.Members) != r.Copies() || slices.Contains(r.Members, state.ServerID(a.url)) {
			t.Fatalf("the next leader has not emptied the server: %+v", r)
		}
	}
	if to := next.assign("?collection=new"); to.URL == a.url {
		t.Error("a volume was placed on the server that is being emptied")
	}
	next.assign("?collection=other&dataNode=" + b.url)
	next.post(order+a.url+"&undo=true").want(t, 200, `"draining":false`)
	next.assign("?collection=another&dataNode=" + a.url)
}

// A master that starts again from its log and snapshots knows what is being emptied.
func TestDrainOutlivesARestart(t *testing.T) {
	f := start(t, nil)
	a := f.joined("dc1", "r1", 20)
	f.post("/server/drain?server="+a.url).want(t, 200, `"draining":true`)
	f.stop()
	f.run()
	if got := f.m.node.Machine.View().Draining(); !slices.Equal(got, []state.ServerID{state.ServerID(a.url)}) {
		t.Fatal(got)
	}
	a.beat(true)
	f.get("/dir/assign").want(t, 404, "No free volumes left!")
	f.post("/server/drain?server="+a.url+"&undo=true").want(t, 200, `"draining":false`)
	f.assign("?dataNode=" + a.url)
}

// With -disks, a new disk may get the port of a disk that was drained and removed.
func TestNewDiskDoesNotInheritADrain(t *testing.T) {
	f := start(t, nil)
	d := f.machine("a", 1, 0)[0]
	f.post("/server/drain?server="+d.url).want(t, 200, `"draining":true`)
	peers := d.beat(false).Fellows.Hash
	d.locked(func() { d.hb.Fellows, d.hb.Incarnation = peers, d.hb.Incarnation+1 })
	d.beat(true)
	f.get("/dir/assign").want(t, 404, "No free volumes left!")
	d.replaceDisk("new")
	f.assign("?dataNode=" + d.url)
}

func TestDrainOfAMachine(t *testing.T) {
	f := start(t, nil)
	all := slices.Concat(f.machine("a", 2, 0), f.machine("b", 2, 0))
	f.get("/vol/grow?replication=001&count=4").want(t, 200, "")
	f.post("/server/drain?machine=x").want(t, 404, "weed status lists the machines")
	f.post("/server/drain?machine=127.0.0.1").want(t, 409, "stands for 2 machines")
	f.post("/server/drain?machine=a&server="+all[2].url).want(t, 406, "either server or machine")
	for _, route := range []string{"/server/drain", "/server/drain/check"} {
		f.post(route+"?machine=a").want(t, 409, "one machine may hold only 1")
	}
	all = append(all, f.machine("c", 2, 0)...)
	f.post("/server/drain/check?machine=a").want(t, 200, `"draining":false,"left":4`)
	f.expect("nothing to be drained", len(f.m.node.Machine.View().Draining()) == 0)
	made := all[0].made() + all[1].made()
	f.post("/server/drain?machine=a").want(t, 200, `"draining":true`)
	f.pulses(4, all...)
	f.post("/server/drain?machine=a").want(t, 200, `"left":0`)
	f.expect("each copy to move once", all[0].made()+all[1].made() == made && all[0].holds()+all[1].holds() == 0 && all[4].made()+all[5].made() == 4)
	f.post("/server/drain?machine=a&undo=true").want(t, 200, `"draining":false`)
	f.expect("the drain to be over", len(f.m.node.Machine.View().Draining()) == 0)
}

// The comparison just before the deletion finds records that only the old copy has.
func TestMoveKeepsACopyThatIsAhead(t *testing.T) {
	f := start(t, nil)
	a, b, others := paired(f, 1)
	a.locked(func() { a.verdict = wire.OrphanAhead })
	order := "/vol/move?volumeId=1&from=" + b.url + "&to=" + others[0].url
	f.post(order).want(t, 200, "")
	f.pulses(3, a, b, others[0])
	f.post(order).want(t, 500, "acknowledged writes that the volume lacks")
	f.expect("the old copy to stay", b.holds() == 1)
}

func TestPausedDrainHoldsUpNoOtherDrain(t *testing.T) {
	f := start(t, nil)
	a, b, others := paired(f, 1)
	d, e := f.joined("dc1", "r2", 7), f.joined("dc1", "r2", 7)
	f.get("/vol/grow?count=1&dataNode="+d.url).want(t, 200, "")
	a.locked(func() { a.stuck = true })
	f.post("/server/drain?server="+b.url).want(t, 200, "")
	others[0].leave()
	f.pulses(2, a, b, d, e)
	f.get(wire.PathOverview).want(t, 200, "it is paused until it can finish")
	f.post("/server/drain?server="+d.url).want(t, 200, "")
	f.pulses(4, a, b, d, e)
	f.expect("the second drain to end", d.holds() == 0)
}

// The server was left out of its group during a restart. Its volume still needs another copy before the server can go.
func TestDrainOfAFormerMember(t *testing.T) {
	f := start(t, func(c *Config) { c.RepairDelay = time.Hour })
	a, b, others := paired(f, 1)
	b.leave()
	a.drop(1, b.url)
	a.locked(func() { a.stuck = true })
	f.post("/server/drain?server="+b.url).want(t, 200, "")
	b.comeBack()
	f.post("/server/drain?server="+b.url).want(t, 200, `"left":1,"strays":0`)
	a.locked(func() { a.stuck = false })
	f.awaits(1, []*volumeServer{a, others[0]}, b)
}

// The leader fails after the first of a machine's marks. Only one follower has heard of the order.
func TestHalfRecordedDrainIsCompleted(t *testing.T) {
	t.Parallel()
	masters := trio(t)
	a, b := masters[0].joined("dc1", "r1", 20), masters[0].joined("dc1", "r1", 20)
	masters[0].post("/server/drain?server="+a.url).want(t, 200, `"draining":true`)
	masters[0].replicated(masters...)
	masters[0].stop()
	masters = leaderFirst(masters[1:])
	next, follower := masters[0], masters[1].m.node
	follower.LastDrain.Put(node.DrainOrder{Servers: []state.ServerID{"removed:1", state.ServerID(a.url), state.ServerID(b.url)}, On: true, Revision: 1})
	for _, v := range []*volumeServer{a, b} {
		v.f = next
		v.beat(true)
	}
	wantMarks := func(count int) {
		t.Helper()
		next.pulses(2, a, b)
		if marked := next.m.node.Machine.View().Draining(); len(marked) != count {
			t.Fatalf("%v are drained, want %d servers", marked, count)
		}
	}
	wantMarks(2)
	next.post("/server/drain?undo=true&server="+b.url).want(t, 200, `"draining":false`)
	wantMarks(1)

	before, _ := follower.LastDrain.Get(0)
	next.post("/server/drain?undo=true&machine=127.0.0.1").want(t, 200, `"draining":false`)
	after, _ := follower.LastDrain.Get(0)
	next.expect("the follower to hear of the order and of its end", after.Revision > before.Revision && len(after.Servers) == 0)
	wantMarks(0)
}
