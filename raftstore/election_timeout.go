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
	ledTerm := e.store.Term()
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
		e.stretch(term - ledTerm)
		if !led || role != raft.Follower && role != raft.Candidate {
			timer.Reset(time.Until(pause.NextTick(time.Now(), e.tick())))
			continue
		}
		if last := e.store.raft.LastContact(); last != heard {
			patience, heard = e.patience(), last
		}
		if left := patience - time.Since(heard); left > 0 {
			timer.Reset(left)
			continue
		}
		if role == raft.Candidate {
			e.followAgain(leader, term)
		} else {
			e.look()
		}
		timer.Reset(again)
	}
}

// An election needs several syncs, one after the other. On an overloaded machine they take longer than the timeout, and every election
// would be given up just before it is won. So the timeouts double with each election after the first quickElections, mostDoublings times.
const quickElections, mostDoublings = 2, 3

// stretch sets the timeouts for the number of elections that have begun since a leader was known. Longer timeouts never break a lease.
func (e *electionTimer) stretch(elections uint64) {
	doublings := min(max(elections, quickElections)-quickElections, mostDoublings)
	if doublings == e.doublings {
		return
	}
	e.doublings = doublings
	rc := e.store.raft.ReloadableConfig()
	rc.HeartbeatTimeout = e.cfg.Timeouts.Heartbeat<<doublings + time.Millisecond
	rc.ElectionTimeout = e.cfg.Timeouts.Election<<doublings + time.Millisecond
	if err := e.store.raft.ReloadConfig(rc); err != nil {
		e.logger.Warn("raft: the timeouts of elections were not changed", "error", err)
	}
}

// look has Raft, if it follows, compare the time since it last heard of the leader with the time-out, now. It
// does so whenever the time-out becomes shorter.
func (e *electionTimer) look() {
	rc := e.store.raft.ReloadableConfig()
	for _, timeout := range []time.Duration{e.cfg.Timeouts.Heartbeat + time.Millisecond, e.cfg.Timeouts.Heartbeat} {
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
