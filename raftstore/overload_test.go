package raftstore

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"weed/internal/task/pause"
)

func TestOnlyRepeatedDelaysStretchTheTimeouts(t *testing.T) {
	s, now := starvation{timeout: time.Second}, time.Now()
	for i, step := range []struct {
		sleptMillis, lateMillis int
		want                    uint64
	}{{200, 8000, 0}, {200, 100, 0}, {20_000, 300, 0}, {200, 300, 0}, {200, 300, 1}, {200, 600, 2}, {200, 5000, 3}, {200, 0, 3}, {15_000, 0, 0}} {
		due := now.Add(time.Duration(step.sleptMillis) * time.Millisecond)
		now = due.Add(time.Duration(step.lateMillis) * time.Millisecond)
		if got := s.note(due, now); got != step.want {
			t.Errorf("step %d: %d doublings, want %d", i, got, step.want)
		}
	}
}

// A leader with a longer timeout keeps its role without a majority, but gets no lease.
func TestStretchedLeaderStays(t *testing.T) {
	t.Parallel()
	inFakeTime(t, 3, func(t *testing.T, ns nodes) {
		ns.start()
		ns.voters(t, ns.ids())
		leader := ns.leader(t)
		usual := leader.Store.cfg.Timeouts.Heartbeat
		if err := setLeaderTimeout(leader.raft, 8*usual); err != nil {
			t.Fatal(err)
		}
		leader.network.isolate(leader.id, true)
		if pause.For(t.Context(), 4*usual); leader.raft.State() != raft.Leader {
			t.Error("the leader has stepped down")
		}
		if since, err := leader.VerifyLeader(t.Context()); err == nil {
			t.Errorf("the leader has a lease since %v", since)
		}
	})
}
