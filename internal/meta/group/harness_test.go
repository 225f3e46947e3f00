package group

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weed/filer/store"
	"weed/filer/store/storetest"
	"weed/internal/meta/forward"
	"weed/raftstore"
)

// testMember is a member with a port that outlives its restarts.
type testMember struct {
	t       *testing.T
	cfg     Config
	running atomic.Pointer[Member]
	cut     atomic.Bool
	stopRun context.CancelFunc
	ended   chan error

	mu    sync.Mutex
	conns []net.Conn // to and from it
	log   strings.Builder
}

func newMembers(t *testing.T, n int) []*testMember {
	t.Helper()
	t.Parallel()
	members, peers := make([]*testMember, n), make([]string, n)
	for i := range members {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		m := &testMember{t: t}
		members[i], peers[i] = m, ln.Addr().String()
		m.cfg = Config{Dir: t.TempDir(), Address: peers[i], Peers: peers, Dial: m.dial, Options: storetest.Options(), Log: slog.New(slog.NewTextHandler(m, nil)),
			Timeouts: raftstore.Timeouts{Heartbeat: 400 * time.Millisecond}, KeepBytes: 64 << 10}
		go m.accept(ln)
		t.Cleanup(func() {
			_, _ = ln.Close(), m.stop()
			if t.Failed() {
				t.Logf("%s:\n%s", m.cfg.Address, m.logged())
			}
		})
	}
	return members
}

func startMembers(t *testing.T, n int) []*testMember {
	t.Helper()
	members := newMembers(t, n)
	for _, m := range members {
		m.start()
	}
	return members
}

func (m *testMember) Write(p []byte) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.log.Write(p)
}

func (m *testMember) logged() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.log.String()
}

func (m *testMember) accept(ln net.Listener) {
	for {
		conn, err := ln.Accept()
		if err != nil {
			return
		}
		if member := m.running.Load(); member != nil && m.track(conn) {
			go member.ServeConn(conn)
		} else {
			_ = conn.Close()
		}
	}
}

func (m *testMember) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err == nil && !m.track(conn) {
		_ = conn.Close()
	}
	return conn, err
}

func (m *testMember) track(conn net.Conn) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.conns = append(m.conns, conn)
	return !m.cut.Load()
}

// cutOff ends the member's connections, and allows no new ones.
func (m *testMember) cutOff() {
	m.cut.Store(true)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, conn := range m.conns {
		_ = conn.Close()
	}
}

func (m *testMember) start() {
	m.t.Helper()
	member, err := Open(m.t.Context(), m.cfg)
	if err != nil {
		m.t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	m.stopRun, m.ended = stop, make(chan error, 1)
	m.running.Store(member)
	go func(ended chan error) { ended <- member.Run(ctx) }(m.ended)
}

// stop returns the error of Run.
func (m *testMember) stop() error {
	if m.running.Swap(nil) == nil {
		return nil
	}
	m.stopRun()
	return <-m.ended
}

// fails waits until Run has ended by itself.
func (m *testMember) fails(want error) {
	m.t.Helper()
	await(m.t, "the member ends", func() error { return is(len(m.ended) > 0) })
	if err := m.stop(); !errors.Is(err, want) {
		m.t.Errorf("the member has ended with %v, want %v", err, want)
	}
}

func (m *testMember) replica() *replica { return m.running.Load().replica.Load() }

// client returns the store of a gateway beside the member.
func (m *testMember) client() *forward.Client {
	c := forward.NewClient(forward.Config{Peers: m.cfg.Peers, Dial: m.dial, Local: m.running.Load().Server()})
	m.t.Cleanup(func() { _ = c.Close() })
	return c
}

func is(condition bool) error {
	if !condition {
		return errors.New("not yet")
	}
	return nil
}

func await(t *testing.T, what string, condition func() error) {
	t.Helper()
	tick, end := time.NewTicker(10*time.Millisecond), time.Now().Add(time.Minute)
	defer tick.Stop()
	for err := condition(); err != nil; err = condition() {
		if time.Now().After(end) {
			t.Fatalf("waited in vain until %s: %v", what, err)
		}
		<-tick.C
	}
}

// leaderOf waits for a leader, and returns it and the others.
func leaderOf(t *testing.T, members []*testMember) (leader *testMember, others []*testMember) {
	t.Helper()
	await(t, "there is a leader", func() error {
		leader, others = nil, nil
		for _, m := range members {
			if leader == nil && m.replica().raft.IsLeader() {
				leader = m
			} else {
				others = append(others, m)
			}
		}
		return is(leader != nil)
	})
	return leader, others
}

// awaitWhole waits until all members vote, and have applied the same commits.
func awaitWhole(t *testing.T, members []*testMember) {
	t.Helper()
	await(t, "all members vote and are level", func() error {
		for _, m := range members {
			r := m.replica()
			if at := r.machine.Position(); len(r.voters()) != len(members) || !r.othersAreWell() || r.damage() != nil || at != members[0].replica().machine.Position() {
				return fmt.Errorf("%s is at %d, with %+v", m.cfg.Address, at, r.raft.Members())
			}
		}
		return nil
	})
}

func fileValue(i int) string { return strings.Repeat(fmt.Sprintf("file%04d", i), 500) }

// putFiles creates the files from one number up to another.
func putFiles(t *testing.T, s store.Store, from, to int) {
	t.Helper()
	for i := from; i < to; i++ {
		await(t, "a file is created", func() error {
			_, err := s.Put(t.Context(), store.Path(fmt.Sprintf("/%04d", i)), 0, store.Record{Value: []byte(fileValue(i))}, store.Effects{})
			if errors.Is(err, store.ErrConflict) { // an earlier try has taken effect
				return nil
			}
			return err
		})
	}
}

func wantFiles(t *testing.T, s store.Store, n int) {
	t.Helper()
	var files []store.Record
	await(t, "the files are listed", func() (err error) {
		if files, err = s.List(t.Context(), "/", store.ListOptions{Limit: n + 1}); err != nil && !errors.Is(err, store.ErrUnavailable) {
			t.Fatal(err)
		}
		return err
	})
	if len(files) != n {
		t.Fatalf("%d files, want %d", len(files), n)
	}
	for i, f := range files {
		if string(f.Value) != fileValue(i) {
			t.Fatalf("file %s has %.20q", f.Name, f.Value)
		}
	}
}

// wantFilesAt checks a member's own copy.
func wantFilesAt(t *testing.T, m *testMember, n int) {
	t.Helper()
	wantFiles(t, m.replica().machine.files.Load().backend.Store, n)
}
