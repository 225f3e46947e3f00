package raftstore

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"weed/internal/task/pause"
)

// A time-out has to tell a leader that is gone from one that waits for a CPU. On a machine with two cores and a
// hundred threads that want them, word of a healthy leader has been seen to take three quarters of a second. So a
// leader leads, and followers wait, for the whole of Timeouts.Heartbeat.
//
// Raft's own followers look for word of the leader at random times and so may notice only after three times the
// time-out that they miss it. watchLeader has them look when the time has come: the wait can be long enough for a
// busy machine, and the service be back soon all the same.

// electionTimer has a follower stand for election on time.
type electionTimer struct {
	part
	heartbeat func(raft.RPC) // Raft's handler of heartbeats
	doublings uint64         // see stretch
}

// patience is how long a follower waits for word of the leader before it stands for election: at least
// Heartbeat, at most half as long again. Each member draws from a part of that time which is its own, with a gap
// to the next, so that two rarely stand at once: they would share the votes, and begin again after another
// time-out.
func (e *electionTimer) patience() time.Duration {
	least, members := e.cfg.Timeouts.Heartbeat, e.store.Members()
	rank := max(0, slices.IndexFunc(members, func(m Member) bool { return m.ID == e.cfg.ID }))
	part := least * 49 / 100 / time.Duration(max(1, len(members)))
	return least + least/100 + time.Duration(rank)*part + rand.N(max(1, part/2))
}

// watchLeader has this server look for word of the leader as soon as its patience ends, until ctx ends.
func (e *electionTimer) watchLeader(ctx context.Context) {
	again := e.cfg.Timeouts.Heartbeat / 10
	timer := time.NewTimer(0)
	defer timer.Stop()
	patience, heard := e.patience(), time.Time{}
	ledTerm, due := e.store.Term(), time.Now()
	// The timer fires at least once a tick, so that it shows how late this process runs.
	wakeWithin := func(d time.Duration) {
		d = min(d, time.Until(pause.NextTick(time.Now(), e.tick())))
		due = time.Now().Add(d)
		timer.Reset(d)
	}
	delays := starvation{timeout: e.cfg.Timeouts.Heartbeat}
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		term := e.store.Term()
		leader, led := e.store.Leader()
		role := e.store.raft.State()
		if led {
			ledTerm = term
		}
		e.stretch(max(doublingsAfter(term-ledTerm), delays.note(due, time.Now())))
		if !led || role != raft.Follower && role != raft.Candidate {
			wakeWithin(e.tick())
			continue
		}
		if last := e.store.raft.LastContact(); last != heard {
			patience, heard = e.patience(), last
		}
		if left := patience<<e.doublings - time.Since(heard); left > 0 {
			wakeWithin(left)
			continue
		}
		if role == raft.Candidate {
			e.followAgain(leader, term)
		} else {
			e.look()
		}
		wakeWithin(again)
	}
}

// look has Raft, if it follows, compare the time since it last heard of the leader with the time-out, now. It
// does so whenever the time-out becomes shorter.
func (e *electionTimer) look() {
	rc := e.store.raft.ReloadableConfig()
	least := e.cfg.Timeouts.Heartbeat << e.doublings
	for _, timeout := range []time.Duration{least + time.Millisecond, least} {
		rc.HeartbeatTimeout = timeout
		if err := e.store.raft.ReloadConfig(rc); err != nil {
			e.logger.Warn("raft: elections take longer", "error", err)
		}
	}
}

// keepQuiet keeps this server, if it comes back to others, from hearing of Raft for as long as a lease runs. Before
// it was stopped it may have confirmed a leader that relies on it that nobody else is elected; what it remembers
// would not keep it from a vote for another one.
func (s *Store) keepQuiet(ctx context.Context, members int) {
	over := make(chan struct{})
	s.stream.quiet = over
	if members < 2 {
		close(over)
		return
	}
	s.background.Go(func() {
		defer close(over)
		select {
		case <-ctx.Done():
		case <-time.After(s.cfg.Timeouts.Lease):
		}
	})
}
