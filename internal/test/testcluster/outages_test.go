//go:build integration && long

package testcluster_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/client"
	"weed/internal/test/testcluster"
)

// away is how long a server is away in the faults of the table: longer than a lease, so that it is left out.
const away = 6 * time.Second

// downtime is a fault whose cost in seconds without an answer is measured.
type downtime struct {
	name string
	do   func(c *testcluster.Cluster, primary, follower *testcluster.Server)
}

func sleep(d time.Duration) { <-time.After(d) }

var downtimes = []downtime{
	{"primary killed and restarted at once", func(_ *testcluster.Cluster, p, _ *testcluster.Server) {
		p.Kill()
		p.Restart()
	}},
	{"primary killed and back after 6 s", func(_ *testcluster.Cluster, p, _ *testcluster.Server) {
		p.Kill()
		sleep(away)
		p.Restart()
	}},
	{"follower killed and back after 6 s", func(_ *testcluster.Cluster, _, f *testcluster.Server) {
		f.Kill()
		sleep(away)
		f.Restart()
	}},
	{"primary stopped for 6 s", func(_ *testcluster.Cluster, p, _ *testcluster.Server) {
		p.Pause()
		sleep(away)
		p.Resume()
	}},
	{"all killed and restarted", func(c *testcluster.Cluster, _, _ *testcluster.Server) {
		all := append(append([]*testcluster.Server{}, c.Masters...), c.Volumes...)
		for _, s := range all {
			s.Kill()
		}
		for _, s := range all {
			s.Process.Restart()
		}
	}},
	{"leading master killed and back after 6 s", func(c *testcluster.Cluster, _, _ *testcluster.Server) {
		leader := c.WaitLeader(c.Masters...)
		leader.Kill()
		sleep(away)
		leader.Restart()
	}},
}

// gap is the longest time in which nothing of a kind has succeeded.
type gap struct {
	mu      sync.Mutex
	last    time.Time
	longest time.Duration
	done    int
}

func (g *gap) succeeded() {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	if !g.last.IsZero() {
		g.longest = max(g.longest, now.Sub(g.last))
	}
	g.last = now
	g.done++
}

// reset begins anew with what has succeeded last.
func (g *gap) reset() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.longest = 0
}

func (g *gap) count() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.done
}

// columns of the table. A client that gets no answer within a second asks the next server.
var columns = []string{"put to an existing blob", "new blob: `/submit`", "new blob: filer", "new blob: Go client",
	"get of a blob being written", "get of an idle blob"}

const (
	putKnown = iota
	putSubmit
	putFiler
	putClient
	getWritten
	getIdle
)

// TestReplicasOutages measures for how long clients get nothing done when servers fail, and prints a table.
func TestReplicasOutages(t *testing.T) {
	var table strings.Builder
	fmt.Fprintf(&table, "| fault | %s |\n|%s\n", strings.Join(columns, " | "), strings.Repeat("---|", len(columns)+1))
	for _, o := range downtimes {
		t.Run(o.name, func(t *testing.T) {
			masters := 1
			if strings.Contains(o.name, "leading") {
				masters = 3
			}
			gaps := measureOutage(t, masters, &o)
			fmt.Fprintf(&table, "| %s |", o.name)
			for i := range gaps {
				fmt.Fprintf(&table, " %.2f |", gaps[i].longest.Seconds())
			}
			fmt.Fprintln(&table)
		})
	}
	t.Logf("longest time without a success, in seconds:\n%s", table.String())
}

// measureOutage lets a fault happen to three volume servers with volumes of two copies.
func measureOutage(t *testing.T, masters int, o *downtime) []gap {
	c := testcluster.New(t)
	if masters == 1 {
		c.StartMaster("-defaultReplication=001")
	} else {
		c.StartMasters(masters, "-defaultReplication=001")
	}
	for range 3 {
		c.StartVolume()
	}
	// One volume, so that every client meets the fault, and another place has to be made.
	testcluster.WaitFor(t, "a volume", func() error {
		return testcluster.Do(http.MethodPost, c.Masters[0].URL("/vol/grow?count=1"), "").Want(http.StatusOK)
	})
	c.WaitWritable()
	filer, program := c.StartFiler(), goClient(t, c)
	idle := submit(t, c.Masters[0].URL("/submit"), "known", "something").Field(t, "fid")
	volume, _, _ := strings.Cut(idle, ",")
	at, err := locations(c.Masters[0], volume)
	if err != nil || len(at) != 2 {
		t.Fatalf("%v: %v", at, err)
	}
	byAddr := func(addr string) *testcluster.Server {
		return c.Volumes[slices.IndexFunc(c.Volumes, func(v *testcluster.Server) bool { return v.Addr == addr })]
	}
	primary, follower := byAddr(at[0]), byAddr(at[1])
	written := idle[:len(idle)-8] + "f" + idle[len(idle)-8:] // a key of its own
	for _, fid := range []string{idle, written} {
		testcluster.WaitFor(t, "a put", func() error {
			return testcluster.Do(http.MethodPut, primary.URL("/"+fid), "something").Want(http.StatusCreated)
		})
	}
	gaps := make([]gap, len(columns))
	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	repeat := func(g *gap, try func(failures int) error) {
		wg.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				if try(i) == nil {
					g.succeeded()
					i-- // it stays where it is answered
				}
				select {
				case <-ctx.Done():
				case <-time.After(10 * time.Millisecond):
				}
			}
		})
	}
	ask := func(g *gap, limit time.Duration, want int, method, body string, urls ...string) {
		repeat(g, func(i int) error { return testcluster.DoWithin(limit, method, urls[i%len(urls)], body).Want(want) })
	}
	for _, two := range [][2]*testcluster.Server{{primary, follower}, {follower, primary}} {
		ask(&gaps[putKnown], time.Second, http.StatusCreated, http.MethodPut, "known", two[0].URL("/"+written), two[1].URL("/"+written))
		ask(&gaps[getWritten], time.Second, http.StatusOK, http.MethodGet, "", two[0].URL("/"+written), two[1].URL("/"+written))
		ask(&gaps[getIdle], time.Second, http.StatusOK, http.MethodGet, "", two[0].URL("/"+idle), two[1].URL("/"+idle))
	}
	var submits []string
	for _, m := range c.Masters {
		submits = append(submits, m.URL("/submit"))
	}
	// Who submits does not choose the server, and waits for an answer.
	submitters := make([]gap, 6) // two for each of the three columns
	for i := 0; i < len(submitters); i += 3 {
		ask(&submitters[i], testcluster.Patience, http.StatusCreated, http.MethodPost, "new", submits...)
		ask(&submitters[i+1], testcluster.Patience, http.StatusCreated, http.MethodPut, "new", filer.URL(fmt.Sprint("/file", i)))
		repeat(&submitters[i+2], func(int) error {
			_, err := program.Submit(ctx, client.AssignOptions{}, &client.Blob{Data: []byte("new")})
			return err
		})
	}
	all := []*gap{&gaps[putKnown], &gaps[getWritten], &gaps[getIdle]}
	for i := range submitters {
		all = append(all, &submitters[i])
	}
	working := func(more int) {
		for _, g := range all {
			before := g.count()
			testcluster.WaitFor(t, "answers", func() error {
				if n := g.count() - before; n < more {
					return fmt.Errorf("%d have succeeded since", n)
				}
				return nil
			})
		}
	}
	working(50)
	sleep(2 * time.Second)
	for _, g := range all {
		g.reset()
	}
	o.do(c, primary, follower)
	sleep(3 * time.Second)
	working(50)
	for i := range submitters {
		column := &gaps[[...]int{putSubmit, putFiler, putClient}[i%3]]
		column.longest = max(column.longest, submitters[i].longest)
	}
	return gaps
}
