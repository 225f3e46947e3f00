package master

import (
	"slices"
	"testing"
	"time"
)

// writables are the volumes of all layouts that are assigned to.
func (f *fixture) writables() []uint32 {
	f.Helper()
	var status struct {
		Topology struct {
			Layouts []struct{ Writables []uint32 }
		}
	}
	f.get("/dir/status").want(f, 200, "").into(f, &status)
	var ids []uint32
	for _, l := range status.Topology.Layouts {
		ids = append(ids, l.Writables...)
	}
	slices.Sort(ids)
	return ids
}

// holding is a volume server that has reported one volume.
func (f *fixture) holding(id uint32) *volumeServer {
	f.Helper()
	v := f.volumeServer("dc1", "r1", 7)
	v.set(volumeInfo(id, "c", nil))
	v.beat(true)
	return v
}

// A leader that begins asks after the servers that it knows from before. It does not wait until they have been silent for long.
func TestNewLeaderNoticesDeadServers(t *testing.T) {
	f := start(t, func(c *Config) { c.Pulse = time.Second })
	dead, well := f.holding(1), f.holding(2)
	// One whose host takes connections, but which says nothing, as when its process stands still.
	still := f.volumeServer("dc1", "r1", 7)
	still.hb.URL = f.mute()
	still.set(volumeInfo(3, "c", nil))
	still.beat(true)
	if got := f.writables(); !slices.Equal(got, []uint32{1, 2, 3}) {
		t.Fatal(got)
	}
	f.stop()
	dead.http.Close()
	f.run()
	f.expect("the dead server to be noticed at once", slices.Equal(f.writables(), []uint32{2, 3}))
	f.pulses(1)
	f.expect("the server that stands still to get the time to report", slices.Equal(f.writables(), []uint32{2, 3}))
	f.warmUp()
	f.expect("only the server that is up to be left", slices.Equal(f.writables(), []uint32{2}))
	f.assign("?collection=c")

	// Those that come back are taken in again.
	still.beat(true)
	well.beat(true)
	if got := f.writables(); !slices.Equal(got, []uint32{2, 3}) {
		t.Fatal(got)
	}
	// One that answers, but never reports, is silent like any other.
	f.stop()
	f.run()
	f.at(still)
	f.expect("this leader, too, to notice the dead server", slices.Equal(f.writables(), []uint32{2, 3}))
	f.pass(2 * f.cfg.Pulse)
	still.beat(false)
	f.pass(f.cfg.Pulse)
	f.expect("the server that does not report to expire", slices.Equal(f.writables(), []uint32{3}))
}

// A server that is found dead and reports at the same time stays.
func TestGivingUpLosesToAReport(t *testing.T) {
	f := start(t, func(c *Config) { c.Pulse = time.Minute })
	v := f.holding(1)
	f.stop()
	f.run()
	f.at(v)
	f.m.leadership.Latest().Registry.GiveUp(v.url)
	if got := f.writables(); !slices.Equal(got, []uint32{1}) {
		t.Fatal(got)
	}
	f.m.leadership.Latest().Registry.GiveUp("127.0.0.1:1") // nobody's
	if p := f.m.leadership.Latest().Term.Tree.Presence(1, v.url); !p.Here || !p.Heard || !p.Holds {
		t.Fatalf("%+v", p)
	}
}
