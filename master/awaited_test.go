package master

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
	"weed/master/internal/reconcile"
	"weed/master/internal/recovery"
	"weed/master/internal/term"
)

// A master that has lost its records waits for the servers that others remember, over its own restarts, and says so. It takes
// a volume in when its members are there, or when an operator has given up those that are missing.
func TestAwaitedServers(t *testing.T) {
	f := start(t, nil)
	a, b, gone := f.volumeServer("dc1", "r1", 20), f.volumeServer("dc1", "r1", 20), f.volumeServer("dc1", "r1", 20)
	hold := func(id uint32, epoch uint64, members ...*volumeServer) {
		for _, v := range members {
			v.set(volumeInfo(id, "", func(i *wire.VolumeInfo) {
				i.ReplicaPlacement.SameRackCount, i.SizeBytes, i.CopyEpoch, i.WholeIn, i.InSync, i.MaxKey = 1, 800, epoch, epoch, true, 70
			}))
			v.locked(func() {
				v.configs[id] = wire.VolumeConfig{ID: id, Epoch: epoch, Primary: members[0].url, Members: urlsOf(members...)}
			})
		}
	}
	hold(1, 3, a, b)
	hold(2, 5, a, gone)
	old := clusterid.New()
	a.hb.Memory = &wire.Memory{Cluster: old.String(), Servers: []string{b.url, gone.url}, LastKey: 5000}

	a.beat(true)
	f.get("/readyz").want(t, 200, "wait for 2 volume servers")
	f.get("/dir/status?down=true").want(t, 200, `"Awaited":true`)
	f.get("/dir/lookup?volumeId=1").want(t, 503, "server.giveup")
	f.get("/1,01637037d6").want(t, 503, "server.giveup")
	f.stop()
	f.run()
	a.hb.Memory.Cluster = f.m.node.ClusterID().String() // of this master, which has it on record
	a.beat(true)
	f.get("/readyz").want(t, 200, "wait for 2 volume servers")
	if fid, err := blob.ParseFileID(f.assign("").FID); err != nil || fid.Key < recovery.SkippedKeys/2 || fid.Volume < recovery.SkippedVolumes/2 {
		t.Errorf("%v may be what a missing server has, %v", fid, err)
	}

	brief := f.joined("dc1", "r1", 0) // what it has told goes with it
	brief.leave()
	f.get("/readyz").want(t, 200, "wait for 3 volume servers")
	f.m.leadership.Latest().Registry.ForgetServers() // as at every pulse
	f.post("/server/giveup?server="+brief.url).want(t, 200, gone.url)

	b.beat(true)
	f.awaits(1, []*volumeServer{a, b})
	if r := f.record(1); r.Epoch != 3 {
		t.Errorf("the configuration has not gone on: %+v", r)
	}
	f.get("/dir/lookup?volumeId=2").want(t, 503, gone.url)
	f.post("/server/giveup?server="+a.url).want(t, 409, "are not waiting")
	f.post("/server/giveup?server=127.0.0.1:1").want(t, 404, "not found")
	f.post("/server/giveup?server="+gone.url).want(t, 200, `"awaited":[]`)
	f.pass(reconcile.UnknownPulses*f.cfg.Pulse, a, b)
	f.pulses(1, a, b)
	f.expect("the rest to be the volume", slices.Contains(f.membersOf(2), a.url))
	if r := f.record(2); r.Epoch < 1<<32 {
		t.Errorf("the epoch may be one of the server that was given up: %+v", r)
	}
	if ready := f.get("/readyz").want(t, 200, ""); strings.Contains(ready.body, "wait") {
		t.Error(ready.body)
	}
	f.get("/dir/lookup?volumeId=99").want(t, 404, "")
}

// Two servers that remember each other report at the same time. The record "awaited" for one may then overwrite that server's own record.
func TestServerThatIsAwaitedByMistakeReportsAgain(t *testing.T) {
	f := start(t, nil)
	a := f.joined("dc1", "r1", 20)
	rc := f.m.leadership.Leading().Recovery
	if err := rc.RecordUnheard(a.url, ""); err != nil {
		t.Fatal(err)
	}
	if !a.beat(false).Resend {
		t.Fatal("the master waits for a full report, but does not ask for it")
	}
	a.beat(true)
	if awaited := rc.Awaited(); len(awaited) > 0 || a.beat(false).Resend {
		t.Errorf("the master still waits for %q, or asks again", awaited)
	}
}

func TestHostileMemory(t *testing.T) {
	f := start(t, nil)
	a := f.volumeServer("dc1", "r1", 20)
	for _, servers := range [][]string{{"a b"}, {""}, slices.Repeat([]string{"a:1"}, 1000)} {
		a.hb.Memory = &wire.Memory{Cluster: clusterid.New().String(), Servers: servers}
		body, _ := json.Marshal(a.hb)
		f.do(http.MethodPost, wire.PathHeartbeat, "application/json", string(body)).want(t, 400, "error")
	}
	a.hb.Memory = &wire.Memory{Cluster: "nonsense", Servers: []string{"b:1"}}
	a.beat(true)
	if f.m.node.Machine.View().ServerCount() != 1 {
		t.Error("it has put servers on record")
	}
}

// Whoever is not a member of a volume changes nothing about it, even if it knows the epoch.
func TestConfigureByMembers(t *testing.T) {
	f := start(t, nil)
	a, b, others := paired(f, 1)
	ask := func(by string) reply {
		body, _ := json.Marshal(wire.VolumeConfig{ID: 1, Epoch: f.record(1).Epoch + 1, Primary: a.url, Members: []string{a.url}, By: by})
		return f.do(http.MethodPost, wire.PathConfigure, "application/json", string(body))
	}
	ask(others[0].url).want(t, 409, "not one of its members")
	if got := f.membersOf(1); len(got) != 2 {
		t.Fatal(got)
	}
	ask(b.url).want(t, 200, a.url)
	if got := f.membersOf(1); len(got) != 1 {
		t.Fatal(got)
	}
}

// The first server that reports to a master without records may be as empty as that. Others get the time to report theirs.
func TestFirstVolumesWaitForReports(t *testing.T) {
	f := start(t, func(c *Config) { c.Pulse = time.Minute })
	f.joined("dc1", "r1", 7)
	began := f.clock.Now()
	f.assign("")
	if waited := f.clock.Now().Sub(began); waited < term.FirstReportsTime {
		t.Errorf("volumes were made %v after the start, before servers try again", waited)
	}
}
