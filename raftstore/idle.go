package raftstore

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"weed/internal/task/pause"
)

// Raft sends each follower an empty append 13 times a second, in case the commit index has moved, and heartbeats at random times. Each request
// wakes two processes. A longer CommitTimeout would delay every commit at the followers. So the transport holds requests back while their
// follower is idle: the follower has the whole log, knows that all of it is committed, and responds to heartbeats in time.
//
// For Raft that is a slow network, which is always safe. Every reply is the follower's own, and a lease begins when its request is really sent.

const (
	// ticksPerTimeout divides Timeouts.Heartbeat into ticks. A tick is the longest pause that Raft itself leaves between two heartbeats.
	ticksPerTimeout = 5
	// emptyAppendTicks is how long an empty append is held. Unlike a heartbeat, it makes the follower compare its log with the leader's log.
	emptyAppendTicks = 15
	// lateTicks is how long nothing is held after a late heartbeat. On an overloaded machine, each request helps to prevent an election.
	lateTicks = 50
)

// tick is the interval of the heartbeats to an idle follower, and of the loops that share their wake-up.
func (s *settings) tick() time.Duration { return s.cfg.Timeouts.Heartbeat / ticksPerTimeout }

// idlePacer holds back a leader's requests to idle followers.
type idlePacer struct {
	tick    time.Duration
	closing <-chan struct{}

	mu        sync.Mutex
	lastIndex uint64 // of this server's log, with the entries that are being written
	verifying int    // calls that wait for replies to heartbeats
	transfers int    // of leadership, in progress
	followers map[raft.ServerID]acknowledged
	changed   chan struct{} // closed when a held request may be due; nil if none has been held since
}

// acknowledged is what a follower has accepted in a term, since the last request that failed.
type acknowledged struct {
	term      uint64
	committed uint64
	heartbeat time.Time // when it was sent
	late      time.Time // when a heartbeat was last answered late
}

// isOverdue reports whether the reply to the next heartbeat should have arrived.
func (p *idlePacer) isOverdue(known acknowledged) bool {
	return time.Since(known.heartbeat) > p.tick*3/2
}

// hold returns when a request is due. It reports whether the request had to wait.
func (p *idlePacer) hold(id raft.ServerID, ask *raft.AppendEntriesRequest) (held bool) {
	for began := time.Now(); ; held = true {
		wait, changed := p.delay(id, ask, began)
		if wait <= 0 {
			return held
		}
		select {
		case <-p.closing:
			return true
		case <-changed:
		case <-time.After(wait):
		}
	}
}

// delay returns how long a request waits before it is judged again, and a channel that ends the wait early.
func (p *idlePacer) delay(id raft.ServerID, ask *raft.AppendEntriesRequest, began time.Time) (time.Duration, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	known, now := p.followers[id], time.Now()
	if len(ask.Entries) > 0 || p.transfers > 0 || known.term != ask.Term || known.committed != p.lastIndex {
		return 0, nil
	}
	var due time.Time
	switch {
	case p.isOverdue(known), now.Sub(known.late) < lateTicks*p.tick:
		// A heartbeat may be stuck behind a lost packet. Appends have another connection, and prevent an election, too.
		return 0, nil
	case isHeartbeat(ask) && p.verifying == 0:
		due = pause.NextTick(known.heartbeat, p.tick)
	case !isHeartbeat(ask) && now.Sub(began) < emptyAppendTicks*p.tick:
		due = pause.NextTick(now, p.tick)
	default:
		return 0, nil
	}
	if p.changed == nil {
		p.changed = make(chan struct{})
	}
	return due.Sub(now), p.changed
}

// note records the outcome of a request.
func (p *idlePacer) note(id raft.ServerID, ask *raft.AppendEntriesRequest, sent time.Time, accepted bool) {
	if !accepted {
		// The follower may have restarted. It then applies nothing until it hears the commit index again.
		p.change(func() { delete(p.followers, id) })
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	known := p.followers[id]
	if known.term != ask.Term {
		known = acknowledged{term: ask.Term}
	}
	if isHeartbeat(ask) {
		if !known.heartbeat.IsZero() && p.isOverdue(known) {
			known.late = time.Now()
		}
		known.heartbeat = sent
	} else {
		known.committed = min(ask.LeaderCommitIndex, ask.PrevLogEntry+uint64(len(ask.Entries)))
	}
	p.followers[id] = known
}

// logGrows is called before entries are written. Raft sends them only after a held append has returned, so that append travels during the sync.
func (p *idlePacer) logGrows(lastIndex uint64) { p.change(func() { p.lastIndex = lastIndex }) }

// verifyLeader is Raft's VerifyLeader. No heartbeat is held meanwhile.
func (p *idlePacer) verifyLeader(r *raft.Raft) error {
	p.change(func() { p.verifying++ })
	defer p.change(func() { p.verifying-- })
	return r.VerifyLeader().Error()
}

// suspend holds nothing until resume is called. A transfer of leadership needs that, because Raft may wait for an empty append to the heir.
func (p *idlePacer) suspend() (resume func()) {
	p.change(func() { p.transfers++ })
	return func() { p.change(func() { p.transfers-- }) }
}

// change runs do under the lock, and has all held requests judged again.
func (p *idlePacer) change(do func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	do()
	if p.changed != nil {
		close(p.changed)
		p.changed = nil
	}
}
