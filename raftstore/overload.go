package raftstore

import (
	"errors"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// On an overloaded machine, fixed timeouts leave a group without a leader for as long as the load lasts: elections are given up just before
// they are won, and a leader steps down because it has not run itself. So a server doubles its timeouts while it sees such a load.
// Timeouts.Lease stays as it is, and a follower that waits longer can't break a lease.
const (
	mostDoublings = 3
	// quickElections is how many elections in a row keep the usual timeouts. One split vote says nothing about the load.
	quickElections = 2
	// A process starves if it has run late starvedDelays times within starvedBeats of Timeouts.Heartbeat. A single pause must not slow
	// down the next failover.
	starvedDelays, starvedBeats = 3, 15
	// delaysPerTimeout is how many of the longest recent delay a timeout has to bear. A request and its reply wait in several queues.
	delaysPerTimeout = 6
)

// doublingsAfter returns the doublings for the number of elections that have begun since a leader was known.
func doublingsAfter(elections uint64) uint64 {
	return min(max(elections, quickElections)-quickElections, mostDoublings)
}

// starvation remembers when this process has recently run late.
type starvation struct {
	timeout time.Duration // Timeouts.Heartbeat
	delays  []delay
}

type delay struct {
	ended time.Time
	took  time.Duration
}

// note takes a timer that has fired, and returns the doublings that the recent delays call for.
func (s *starvation) note(due, now time.Time) (doublings uint64) {
	s.delays = slices.DeleteFunc(s.delays, func(d delay) bool { return now.Sub(d.ended) > starvedBeats*s.timeout })
	if took := now.Sub(due); delaysPerTimeout*took > s.timeout {
		s.delays = append(s.delays, delay{now, took})
	}
	if len(s.delays) < starvedDelays {
		return 0
	}
	for _, d := range s.delays {
		for doublings < mostDoublings && s.timeout<<doublings < delaysPerTimeout*d.took {
			doublings++
		}
	}
	return doublings
}

// stretch sets the timeouts of followers, candidates and leaders.
func (e *electionTimer) stretch(doublings uint64) {
	if doublings == e.doublings {
		return
	}
	e.doublings = doublings
	r, usual := e.store.raft, e.cfg.Timeouts
	rc := r.ReloadableConfig()
	rc.HeartbeatTimeout, rc.ElectionTimeout = usual.Heartbeat<<doublings+time.Millisecond, usual.Election<<doublings+time.Millisecond
	// The leader's timeout comes first, because Raft refuses a follower's timeout that is shorter.
	if err := errors.Join(setLeaderTimeout(r, usual.Heartbeat<<doublings), r.ReloadConfig(rc)); err != nil {
		e.logger.Warn("raft: the timeouts were not adapted to the load", "error", err)
	}
}

// setLeaderTimeout sets how long a leader stays without word of a majority. It must not run beside ReloadConfig.
//
// Raft reads that timeout from an atomic value for each check, but ReloadConfig does not offer it. Nor can it be long from the start,
// because followers would then have to wait as long. So this function reaches for the field. TestStretchedLeaderStays guards that.
func setLeaderTimeout(r *raft.Raft, timeout time.Duration) error {
	if field := reflect.ValueOf(r).Elem().FieldByName("conf"); field.IsValid() && field.Type() == reflect.TypeFor[atomic.Value]() {
		stored := (*atomic.Value)(field.Addr().UnsafePointer())
		if cfg, ok := stored.Load().(raft.Config); ok {
			cfg.LeaderLeaseTimeout = timeout
			stored.Store(cfg)
			return nil
		}
	}
	return errors.New("this version of the Raft library keeps its configuration elsewhere")
}
