package main

import (
	"context"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"weed/internal/http/httpx"
	"weed/master"
)

// cluster is a master in this process with played volume servers.
type cluster struct {
	*testing.T
	masters *masters
	fleet   *fleet
	stop    func()
}

func (c *cluster) start() {
	c.Helper()
	ln, err := httpx.Listen(c.masters.addrs[0])
	if err != nil {
		c.Fatal(err)
	}
	m, err := master.New(master.Config{Address: c.masters.addrs[0], MetaDir: c.masters.mdir(0), Pulse: c.fleet.pulse}, master.Deps{Listener: ln})
	if err != nil {
		c.Fatal(err)
	}
	ctx, end := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- m.Run(ctx) }()
	c.stop = func() {
		end()
		if err := <-ended; err != nil {
			c.Error("the master ended with", err)
		}
	}
}

func (c *cluster) until(what string, done func() bool) {
	c.Helper()
	look := time.NewTicker(20 * time.Millisecond)
	defer look.Stop()
	for end := time.Now().Add(time.Minute); !done(); <-look.C {
		if time.Now().After(end) {
			c.Fatalf("waited in vain for %s: %d of %d servers are registered", what, c.fleet.taken(), len(c.fleet.servers))
		}
	}
}

func (c *cluster) metric(name string) float64 {
	c.Helper()
	v, err := c.masters.metric(0, name)
	if err != nil {
		c.Fatal(err)
	}
	return v
}

func (c *cluster) all() bool { return c.fleet.taken() == len(c.fleet.servers) }

// members counts the members of all volumes, as the masters have them on record.
func (c *cluster) members() (n int) {
	c.fleet.mu.Lock()
	defer c.fleet.mu.Unlock()
	for _, g := range c.fleet.groups {
		n += len(g.Members)
	}
	return n
}

// A small cluster counts what a large one would feel: reports that are read, and copies that are made at a time.
func TestWorkOfAMaster(t *testing.T) {
	const servers, volumes, dead = 40, 50, 4
	masters, err := newMasters("", t.TempDir(), 1)
	if err != nil {
		t.Fatal(err)
	}
	f, err := newFleet(size{servers, volumes, 2}, masters.addrs, 500*time.Millisecond, 1<<20)
	if err != nil && runtime.GOOS != "linux" {
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := f.close(); err != nil {
			t.Error(err)
		}
	}()
	f.lease = 100 * time.Millisecond
	if err := masters.record(t.Context(), f); err != nil {
		t.Fatal(filepath.Base(masters.dir), err)
	}
	c := &cluster{T: t, masters: masters, fleet: f}
	f.start(0)
	for range 2 {
		c.start()
		c.until("all servers", c.all)
		// One that is slow to be answered reports once more.
		if n := c.metric("weed_master_full_heartbeats_total"); n < servers || n > 2*servers {
			t.Errorf("%v full reports of %d servers", n, servers)
		}
		if c.metric("weed_master_volume_copies") != servers*volumes {
			t.Errorf("%v copies are known", c.metric("weed_master_volume_copies"))
		}
		c.stop()
		c.until("the servers to miss the master", func() bool { return f.taken() == 0 })
	}
	c.start()
	defer func() { c.stop() }()
	c.until("all servers", c.all)

	victims := f.servers[:dead]
	f.kill(t.Context(), victims)
	left := 0 // members: of those volumes of which all servers are dead nobody is left out
	f.mu.Lock()
	for _, g := range f.groups {
		up := 0
		for _, name := range g.Members {
			if f.byName[name].up() {
				up++
			}
		}
		if left += up; up == 0 {
			left += len(g.Members)
		}
	}
	f.mu.Unlock()
	most := 0.0
	watch := func(done func() bool) func() bool {
		return func() bool {
			most = max(most, c.metric("weed_master_copyings"))
			return done()
		}
	}
	c.until("the dead servers to be left out", watch(func() bool { return c.members() == left }))
	c.until("the master to miss the dead servers", watch(func() bool { return c.metric("weed_master_servers") == servers-dead }))
	if most > 0 {
		t.Errorf("%v copies were sent to dead servers", most)
	}
	for _, s := range victims {
		s.start(0)
	}
	c.until("all copies to be back", watch(func() bool { return c.members() == servers*volumes }))
	if most == 0 || most > 32*dead { // each disk takes so many small jobs
		t.Errorf("%v copies came back at a time", most)
	}
}
