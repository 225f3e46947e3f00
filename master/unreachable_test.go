package master

import (
	"strings"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/failures"
	"weed/internal/http/httpx"
	"weed/internal/wire"
)

func (f *fixture) wholeOverview() (o wire.Overview) {
	f.Helper()
	f.get(wire.PathOverview).into(f, &o)
	return o
}

// wantNoRecord checks that the masters write nothing for a step. So no volume id is used up.
func (f *fixture) wantNoRecord(step func()) {
	f.Helper()
	before := f.m.node.Machine.Revision()
	step()
	f.expect("no new record", f.m.node.Machine.Revision() == before)
}

func TestUnreachableServerIsNamedBeforeTheFirstClient(t *testing.T) {
	f := start(t, nil)
	v := f.volumeServer("dc1", "r1", 7)
	v.http.Close()
	v.beat(true)
	f.warmUp(v)
	f.wantNoRecord(func() {
		f.pass(2*time.Second, v)
		if got := f.wholeOverview().Unreached; len(got) != 1 || got[0].Server != v.url || !strings.Contains(got[0].Reason, "refused") {
			t.Fatalf("unreached: %+v", got)
		}
		f.get("/dir/assign").want(f, 404, "can't reach the volume server "+v.url)
	})
	other := f.joined("dc1", "r1", 7)
	f.get("/dir/assign").want(f, 200, other.url)
	f.pulses(5, other)
	f.expect("a silent server to count as down instead", f.wholeOverview().Unreached == nil)
}

func TestServerIsUsedWhenItRespondsAgain(t *testing.T) {
	f := start(t, nil)
	v := f.joined("dc1", "r1", 7)
	v.answers(wire.PathIdentity, 502)
	f.pass(70*time.Second, v)
	f.expect("an idle server to be called again", len(f.wholeOverview().Unreached) == 1)
	v.answers(wire.PathIdentity, 0)
	f.pulses(1, v)
	f.expect("the problem to end", f.wholeOverview().Unreached == nil)
	f.get("/dir/assign").want(f, 200, v.url)
}

func TestRefusedVolumesAreNotTriedForEachAssign(t *testing.T) {
	f := start(t, nil)
	v := f.joined("dc1", "r1", 7)
	f.warmUp(v)
	v.answers(wire.PathVolumeCreate, 500)
	refused := func() { f.get("/dir/assign").want(f, 500, "told to fail") }
	refused()
	refused()
	f.wantNoRecord(refused)
	v.answers(wire.PathVolumeCreate, 0)
	f.pass(3*time.Second, v)
	f.get("/dir/assign").want(f, 200, v.url)
}

func TestOnlyTheDefaultReplicationMustBePossible(t *testing.T) {
	tally := new(failures.Tally)
	f := start(t, func(c *Config) {
		c.DefaultReplication, c.Guard = blob.Placement{DataCenters: 1, Racks: 1}, &httpx.Guard{Failures: tally}
	})
	f.warmUp(f.joined("dc1", "r1", 7))
	f.wantNoRecord(func() {
		f.expect("the cause", strings.Contains(f.wholeOverview().Unplaced, "in 2 data centers"))
	})
	f.get("/dir/assign?replication=200").want(f, 500, "Cannot grow")
	f.get("/dir/assign?dataCenter=dc1").want(f, 500, "Cannot grow")
	f.expect("a client's own wish not to count", len(tally.Recent()) == 0)
	f.get("/dir/assign").want(f, 500, "Cannot grow")
	f.expect("a plain assign to count", len(tally.Recent()) == 1)

	f.joined("dc1", "r2", 7)
	f.joined("dc2", "r1", 7)
	f.expect("the problem to end", f.wholeOverview().Unplaced == "")
}

func TestReportsOfFailuresEnd(t *testing.T) {
	f := start(t, nil)
	report := func(status int, fields string) {
		f.do("POST", wire.PathFailures, "application/json", `[{"role":"filer","server":"a:1","operation":"read",`+fields+`}]`).want(f, status, "")
	}
	report(400, `"count":1,"server":""`)
	report(400, `"count":1,"cause":"`+strings.Repeat("x", 2000)+`"`)
	for name, end := range map[string]func(){"taken back": func() { report(200, `"count":0`) }, "not repeated": func() { f.pulses(4) }} {
		report(200, `"count":2`)
		f.expect("the report", len(f.wholeOverview().Failures) == 1)
		end()
		f.expect("a report to end that is "+name, f.wholeOverview().Failures == nil)
	}
}
