// Package termtest gives the tests of a controller a term on a real Raft log, without the other controllers and without HTTP routes.
package termtest

import (
	"context"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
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
	passed atomic.Int64
}

// New begins a term, which ends with the test. Its clock moves only by Pass.
func New(t *testing.T) *Fixture {
	t.Helper()
	f := &Fixture{t: t}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	f.must(err)
	cfg := node.Config{Address: ln.Addr().String(), MetaDir: t.TempDir(), VolumeSizeLimitBytes: 1 << 30, Pulse: 10 * time.Millisecond, RepairDelay: time.Hour}
	n := node.New(cfg, slog.New(slog.DiscardHandler), func() time.Time { return time.Unix(1_700_000_000, f.passed.Load()) })
	n.Client, err = client.New(client.Config{})
	f.must(err)
	n.Orders, n.Calls = n.Client, t.Context()
	n.Store, err = raftstore.Open(raftstore.Config{Dir: cfg.MetaDir, ID: cfg.Address, Listener: ln, Logger: n.Log}, n.Machine)
	f.must(err)
	t.Cleanup(func() { _, _, _ = n.Store.Close(), n.Client.Close(), ln.Close() })
	f.Eventually("the master to lead", func() bool { return n.Store.IsLeader() && n.Store.Ready(t.Context()) == nil })
	f.Term = term.Begin(context.Background(), n, n.Store.Term(), n.Machine.View(), func(*topology.Target) []byte { return nil })
	t.Cleanup(f.Close)
	return f
}

func (f *Fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// Pass moves the clock.
func (f *Fixture) Pass(d time.Duration) { f.passed.Add(int64(d)) }

// Eventually waits for a condition.
func (f *Fixture) Eventually(what string, done func() bool) {
	f.t.Helper()
	look := time.NewTicker(2 * time.Millisecond)
	defer look.Stop()
	for end := time.Now().Add(30 * time.Second); !done(); <-look.C {
		if time.Now().After(end) {
			f.t.Fatal("waited in vain for ", what)
		}
	}
}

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
