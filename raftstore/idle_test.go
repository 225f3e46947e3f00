package raftstore

import (
	"bytes"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"weed/internal/task/pause"
)

// tap counts the requests of Raft that a cluster sends.
type tap struct {
	requests atomic.Int64
	stall    atomic.Int64 // how long the next heartbeat is stuck in its connection
}

type tappedConn struct {
	net.Conn
	tap *tap
}

func (c tappedConn) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte("PrevLogEntry")) {
		c.tap.requests.Add(1)
	}
	if bytes.Contains(b, []byte("PrevLogEntry\x00")) {
		<-time.After(time.Duration(c.tap.stall.Swap(0)))
	}
	return c.Conn.Write(b)
}

// count returns the number of requests within a span of fake time.
func (w *tap) count(t *testing.T, span time.Duration) int64 {
	before := w.requests.Load()
	pause.For(t.Context(), span)
	return w.requests.Load() - before
}

// whileIdle runs a test in fake time, with three servers that have had the default timeouts and nothing to do for a second.
func whileIdle(t *testing.T, test func(*testing.T, nodes, *tap)) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		w := &tap{}
		dial := ns[0].network.dial
		ns[0].network.heartbeat = time.Second
		ns[0].network.dial = func(kind, address string, timeout time.Duration) (net.Conn, error) {
			conn, err := dial(kind, address, timeout)
			return tappedConn{conn, w}, err
		}
		ns.start()
		ns.leader(t)
		pause.For(t.Context(), 20*time.Second) // heartbeats may be late at the start
		ns.propose(t, "first")
		pause.For(t.Context(), time.Second)
		test(t, ns, w)
	})
}

func TestIdleGroupSendsFewRequests(t *testing.T) {
	whileIdle(t, func(t *testing.T, _ nodes, w *tap) {
		// Raft alone would send about 600.
		if got := w.count(t, 30*time.Second) / 2; got < 155 || got > 165 {
			t.Errorf("a follower gets %d requests in 30 s, want 150 heartbeats and about 10 empty appends", got)
		}
	})
}

func TestIdleGroupDelaysNoCall(t *testing.T) {
	whileIdle(t, func(t *testing.T, ns nodes, _ *tap) {
		leader := ns.leader(t)
		for i := range 10 {
			pause.For(t.Context(), 530*time.Millisecond) // so the calls come at all times between two ticks
			asked := time.Now()
			// Only a new connection takes fake time.
			if since, err := leader.VerifyLeader(t.Context()); err != nil || time.Since(asked) > 5*time.Millisecond || since.Before(asked.Add(-5*time.Millisecond)) {
				t.Fatalf("a lease from %v on after %v: %v", since.Sub(asked), time.Since(asked), err)
			}
			if ns.propose(t, "next"); time.Since(asked) > 10*time.Millisecond {
				t.Fatalf("a commit after %v", time.Since(asked))
			}
			pause.For(t.Context(), 110*time.Millisecond) // Raft waits for up to twice its CommitTimeout
			for _, n := range ns {
				if got := len(n.machine.list()); got != i+2 {
					t.Fatalf("%s has applied %d commands, want %d", n.id, got, i+2)
				}
			}
		}
	})
}

func TestIdleFollowerHearsOfCommitsAfterItsRestart(t *testing.T) {
	whileIdle(t, func(t *testing.T, ns nodes, _ *tap) {
		follower := ns.without(ns.leader(t))[0]
		follower.stop()
		pause.For(t.Context(), follower.start().Lease()+200*time.Millisecond) // see keepQuiet
		if got := follower.machine.list(); len(got) != 1 {
			t.Errorf("the follower has applied %v", got)
		}
	})
}

func TestAppendsStandInForAStuckHeartbeat(t *testing.T) {
	whileIdle(t, func(t *testing.T, ns nodes, w *tap) {
		followers := ns.without(ns.leader(t))
		w.stall.Store(int64(2 * time.Second))
		for range 25 {
			pause.For(t.Context(), 100*time.Millisecond)
			for _, n := range followers {
				if silence := time.Since(n.raft.LastContact()); silence > 500*time.Millisecond {
					t.Fatalf("%s has not heard of the leader for %v", n.id, silence)
				}
			}
		}
		if got := w.count(t, 5*time.Second); got < 95 {
			t.Errorf("%d requests in the 5 s after a late heartbeat, want about 100 for that follower and 26 for the other", got)
		}
	})
}
