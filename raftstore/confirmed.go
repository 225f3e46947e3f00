package raftstore

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// confirmed knows when the requests were sent by which the other servers have confirmed this one as the leader. Raft counts
// every reply that comes after VerifyLeader was called, also one to a request that was sent long before: the lease of such a
// reply began with that request.
type confirmed struct {
	mu   sync.Mutex
	term uint64
	by   map[raft.ServerID]time.Time
	// after is when this server was about to hand over: what was sent before gives no lease any more.
	after time.Time
}

// note takes in that a server has confirmed the leader of a term on a request.
func (c *confirmed) note(by raft.ServerID, term uint64, sent time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if term > c.term || c.by == nil {
		c.term, c.by = term, map[raft.ServerID]time.Time{}
	}
	if term == c.term && sent.After(c.after) && sent.After(c.by[by]) {
		c.by[by] = sent
	}
}

// renounce ends every lease, also of replies to what was sent so far.
func (c *confirmed) renounce() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.after = time.Now()
	clear(c.by)
}

// since returns the time from which on a majority of the voters, of which self is one, has confirmed the leader of a term; the
// zero time if none has.
func (c *confirmed) since(term uint64, voters []string, self string, now time.Time) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	times := make([]time.Time, 0, len(voters))
	for _, id := range voters {
		switch {
		case id == self:
			times = append(times, now)
		case c.term == term:
			times = append(times, c.by[raft.ServerID(id)])
		}
	}
	if len(times) <= len(voters)/2 {
		return time.Time{}
	}
	slices.SortFunc(times, func(a, b time.Time) int { return b.Compare(a) })
	return times[len(voters)/2]
}

// AppendEntries notes when a request was sent that another server has answered as a follower.
func (v voting) AppendEntries(id raft.ServerID, to raft.ServerAddress, ask *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	sent := time.Now()
	err := v.NetworkTransport.AppendEntries(id, to, ask, answer)
	accepted := err == nil && answer.Success && answer.Term == ask.Term
	v.pacer.note(id, ask, sent, accepted)
	if accepted {
		v.confirmed.note(id, ask.Term, sent)
	}
	return err
}
