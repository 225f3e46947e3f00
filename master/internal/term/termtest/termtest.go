// Package termtest gives the tests of a controller a term on a real Raft log, without the other controllers and without HTTP routes.
package termtest

import (
	"context"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/async/asynctest"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/raftstore"
	"weed/topology"
)

// A Fixture is the term of a single master.
type Fixture struct {
	*term.Term
	t      *testing.T
	clock  Clock
	cancel context.CancelFunc // of the term
}

// A Clock is one of the clocks of asynctest.
type Clock interface {
	async.Clock
	Settle()
	Do(request func())
	Advance(d time.Duration)
}

// New begins a term, which ends with the test. Its clock moves only by Pass.
func New(t *testing.T) *Fixture {
	t.Helper()
	return NewWith(t, asynctest.NewClock(), func(*node.Node) {})
}

// NewWith is New with a given clock, and with a change of the node before its term begins.
func NewWith(t *testing.T, clock Clock, change func(*node.Node)) *Fixture {
	t.Helper()
	f := &Fixture{t: t, clock: clock}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	f.must(err)
	cfg := node.Config{Address: ln.Addr().String(), MetaDir: t.TempDir(), VolumeSizeLimitBytes: 1 << 30, Pulse: time.Second, RepairDelay: time.Hour}
	n := node.New(cfg, slog.New(slog.DiscardHandler), f.clock)
	n.Client, err = client.New(client.Config{})
	f.must(err)
	n.Orders, n.Probes, n.Calls = n.Client, n.Client, t.Context()
	change(n)
	n.Store, err = raftstore.Open(raftstore.Config{Dir: cfg.MetaDir, ID: cfg.Address, Listener: ln, Logger: n.Log}, n.Machine)
	f.must(err)
	t.Cleanup(func() { _, _, _ = n.Store.Close(), n.Client.Close(), ln.Close() })
	f.awaitElection(n.Store)
	f.begin(n)
	t.Cleanup(f.end)
	return f
}

func (f *Fixture) begin(n *node.Node) {
	ctx, cancel := context.WithCancel(context.Background())
	f.cancel = cancel
	f.Term = term.Begin(ctx, n, n.Store.Term(), n.Machine.View(), func(*topology.Target) []byte { return nil })
}

func (f *Fixture) end() {
	f.cancel()
	if serial, is := f.clock.(*asynctest.Serial); is { // its goroutines can end only while it settles
		serial.Settle()
	}
	f.Close()
}

// NextTerm ends the term, and begins another term that knows only the records.
func (f *Fixture) NextTerm() {
	f.end()
	f.begin(f.Node)
}

func (f *Fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// awaitElection waits for Raft, which runs on real time.
func (f *Fixture) awaitElection(store *raftstore.Store) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), asynctest.HangTimeout)
	defer cancel()
	for !store.IsLeader() || store.Ready(ctx) != nil {
		if !pause.For(ctx, 2*time.Millisecond) {
			f.t.Fatal("the master does not lead")
		}
	}
}

// Settle waits until the controllers have done all that is due.
func (f *Fixture) Settle() { f.clock.Settle() }

// Do runs a request that may wait for the controllers or for the clock, and then settles.
func (f *Fixture) Do(request func()) { f.clock.Do(request) }

// Pass lets time pass, and waits for the rounds of the controllers in that time.
func (f *Fixture) Pass(d time.Duration) { f.clock.Advance(d) }

// Join records a volume server that has reported, and holds nothing.
func (f *Fixture) Join(address string) state.ServerID {
	f.t.Helper()
	s := state.Server{ID: state.ServerID(address), PublicURL: address, DataCenter: topology.DefaultDataCenter, Rack: topology.DefaultRack, Slots: 1000}
	_, err := node.Propose(f.Ctx, f.Store, state.PutServer(s))
	f.must(err)
	_, err = f.Tree.Heartbeat(f.Now(), &wire.Heartbeat{URL: address, Max: int(s.Slots), Full: true})
	f.must(err)
	return s.ID
}

// Volumes records the volumes 1 to count in their first epoch, with a copy on each of the servers. The first server is the primary.
func (f *Fixture) Volumes(count int, members ...state.ServerID) {
	f.t.Helper()
	volumes := make([]state.Volume, count)
	for i := range volumes {
		volumes[i] = state.Volume{ID: blob.VolumeID(i + 1), State: state.Writable, Epoch: 1, Group: state.Group{Primary: members[0], Members: members},
			Layout: state.Layout{Placement: blob.Placement{Servers: uint8(len(members) - 1)}, DiskVersion: 3}}
	}
	outcomes, err := term.ProposeBatch(f.Term, volumes, state.AdoptVolumes)
	f.must(err)
	for i, o := range outcomes {
		f.must(o.Err)
		f.Records.Sync(volumes[i].ID)
	}
}

// Counters returns metrics that no registry knows.
func Counters() node.Counters {
	c := prometheus.NewCounter(prometheus.CounterOpts{Name: "unused"})
	return node.Counters{Assigned: c, Refused: c, Submitted: c, Grown: c, Heartbeats: c, ReadBytes: c, Reports: c}
}
