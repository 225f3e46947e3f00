package raftstore

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"weed/internal/wire"
)

// retrying is the transport of a leader that repeats appends to a follower that can't be reached. Raft would wait for up to ten seconds
// between two tries. A follower that is back would not count for so long, and a restart of the next server would stop all commits.
type retrying struct {
	voting
	store *Store
}

// AppendEntries does not repeat heartbeats, for which Raft's own pauses are short.
func (t retrying) AppendEntries(id raft.ServerID, to raft.ServerAddress, ask *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	switch held := t.pacer.hold(id, ask); {
	case held && !t.leadsIn(ask.Term): // the request would make the follower wait for a leader that is gone
		return errSteppedDown
	case ask.Term == t.store.office.silenced.Load():
		return errSteppedDown
	case isHeartbeat(ask):
		return t.voting.AppendEntries(id, to, ask, answer)
	case slices.ContainsFunc(ask.Entries, isStandIn):
		return errStandIn
	}
	return t.retry(id, ask.Term, func() error { return t.voting.AppendEntries(id, to, ask, answer) })
}

func isHeartbeat(ask *raft.AppendEntriesRequest) bool {
	return ask.PrevLogEntry == 0 && len(ask.Entries) == 0
}

func (t retrying) leadsIn(term uint64) bool {
	r := t.store.started.Load()
	return r != nil && r.State() == raft.Leader && r.CurrentTerm() == term && t.store.office.silenced.Load() != term
}

// retry repeats a call while this server leads in a term, and the follower is a member.
func (t retrying) retry(id raft.ServerID, term uint64, call func() error) error {
	for {
		err := call()
		if err == nil || !isNetworkError(err) && !wire.IsRaftBusy(err) {
			return err
		}
		select {
		case <-t.closing:
			return err
		case <-time.After(t.store.cfg.Timeouts.Heartbeat / 10):
		}
		if !t.leadsIn(term) || !slices.Contains(idsOf(t.store.started.Load().GetConfiguration().Configuration()), string(id)) {
			return err
		}
	}
}
