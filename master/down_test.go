package master

import (
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/master/internal/node"
	"weed/master/state"
)

// downs returns the servers that operators see as down, and checks that those are none of the servers that clients are sent to.
func (f *fixture) downs() (down []client.Server) {
	f.Helper()
	c, err := client.New(client.Config{Masters: []string{f.cfg.Address}})
	if err != nil {
		f.Fatal(err)
	}
	defer c.Close()
	up, err := c.ServerList(f.Context())
	if err != nil {
		f.Fatal(err)
	}
	all, err := c.AllServers(f.Context())
	if err != nil {
		f.Fatal(err)
	}
	for _, s := range up {
		if s.Down {
			f.Errorf("%+v is listed as one that takes blobs", s)
		}
	}
	for _, s := range all {
		if s.Down {
			down = append(down, s)
		}
	}
	return down
}

// wantDown checks that one server is down, since a time or, for a leader that has never heard of it, for longer.
func (f *fixture) wantDown(v *volumeServer, volumes int, since time.Time, earlier bool) {
	f.Helper()
	want := client.Server{URL: v.url, PublicURL: v.url, DataCenter: "dc1", Rack: "r1", Volumes: volumes, Down: true,
		DownSinceSecond: since.Unix(), DownEarlier: earlier}
	if got := f.downs(); len(got) != 1 || got[0] != want {
		f.Fatalf("down: %+v, want %+v", got, want)
	}
	if metrics := f.get("/metrics").body; !strings.Contains(metrics, "weed_master_down_servers 1\n") {
		f.Error("the metric does not say that a server is down")
	}
}

func (f *fixture) onRecord(v *volumeServer) bool {
	_, known := f.m.node.Machine.Server(state.ServerID(v.url))
	return known
}

// A server may return between the decision to remove its record and the removal. Without a record it could never get a copy.
func TestServerThatReturnsAsItIsForgotten(t *testing.T) {
	f := start(t, nil)
	v := f.joined("dc1", "r1", 7)
	if _, err := node.Propose(t.Context(), f.m.node.Store, state.RemoveServer(state.ServerID(v.url))); err != nil {
		t.Fatal(err)
	}
	if !v.beat(false).Resend {
		t.Fatal("the server is not asked for the full report that gives it a record")
	}
	if v.beat(true); !f.onRecord(v) || v.beat(false).Resend {
		t.Error("the full report has not settled it")
	}
}

// A server that is down is listed until its copies are made elsewhere, though the primary leaves it out of the volume at once.
func TestDownUntilCopiesAreElsewhere(t *testing.T) {
	f := start(t, func(c *Config) { c.RepairDelay = time.Minute })
	a, b, others := paired(f, 1)
	if got := f.downs(); len(got) != 0 {
		t.Fatal(got)
	}
	b.leave()
	since := f.clock.Now()
	f.wantDown(b, 1, since, false)
	if status := f.get("/dir/status").want(t, 200, a.url); strings.Contains(status.body, b.url) {
		t.Errorf("%s names a server that is down", status.body)
	}
	f.get("/dir/status?down=perhaps").want(t, 400, "neither true nor false")
	a.drop(1, b.url)
	a.beat(false)
	f.pass(30*time.Second, a, others[0])
	f.wantDown(b, 1, since, false)

	// The next leader knows that a copy is missing, and who is.
	f.stop()
	b.http.Close()
	f.run()
	f.at(a, others[0])
	f.pass(f.cfg.Pulse / 4) // until its first check for silent servers
	f.wantDown(b, 0, f.clock.Now(), true)

	f.pass(70*time.Second, a, others[0])
	f.awaits(1, []*volumeServer{a, others[0]})
	f.expect("the server to be forgotten", len(f.downs()) == 0 && !f.onRecord(b))
}

// The record of a replaced server stays, because it holds the name. A later leader must not blame that server for every missing copy.
func TestReplacedServerIsNotBlamed(t *testing.T) {
	f := start(t, func(c *Config) { c.RepairDelay = time.Minute })
	a, b, others := paired(f, 1)
	replaced := state.ServerID(others[0].url)
	if _, err := node.Propose(t.Context(), f.m.node.Store, state.SetPlace(replaced, state.Place{Address: state.Nowhere, Identity: "old"})); err != nil {
		t.Fatal(err)
	}
	b.leave()
	a.drop(1, b.url)
	a.beat(false)
	f.stop()
	b.http.Close()
	others[0].http.Close()
	f.run()
	f.at(a)
	f.pass(10*time.Second, a)
	tree := f.m.leadership.Latest().Term.Tree
	_, left := tree.AbsenceOf(b.url)
	_, gone := tree.AbsenceOf(string(replaced))
	f.expect("the new leader to find both servers absent", left && gone)
	if got := f.downs(); len(got) != 1 || got[0].URL != b.url {
		t.Errorf("down: %+v, want only %s", got, b.url)
	}
}

// A server with the only copy of a volume is down since it was heard of last. One with nothing on it is gone.
func TestDownWithTheOnlyCopy(t *testing.T) {
	f := start(t, nil)
	empty, a, b := f.joined("dc1", "r1", 7), f.holding(1), f.holding(2)
	empty.leave()
	if got := f.downs(); len(got) != 0 {
		t.Fatal(got)
	}
	f.pulses(1, a, b)
	f.expect("the empty server to be forgotten", !f.onRecord(empty))
	seen := f.clock.Now()
	f.pass(4*f.cfg.Pulse, a)
	f.wantDown(b, 1, seen, false)
	b.beat(true)
	if got := f.downs(); len(got) != 0 {
		t.Fatal(got)
	}
	empty.comeBack()
	if !f.onRecord(empty) {
		t.Error("a server that came back is not on record")
	}
}
