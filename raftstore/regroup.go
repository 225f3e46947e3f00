package raftstore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
)

// A leader records the new address of a member. When so many voters have new addresses that the rest is no majority, there is no leader to
// do that, and there never will be. Then the voters regroup:
//
//  1. They wait until all of them have met. Their logs can't change any more, and the most advanced log has every committed entry.
//  2. The server with that log appends a configuration, in a new term. It is the only voter there, and the others have their new addresses.
//  3. It elects itself. The others get its log as any follower does, and vote when they have caught up.
//
// A majority would have every committed entry, too. But two majorities could choose two servers.

// regroupBeats is for how many of Timeouts.Heartbeat the only voter waits for a second copy before it serves.
const regroupBeats = 10

// standing is what a server without a leader says about its log, and about the address that it had before.
type standing struct {
	Was      string `json:"was,omitempty"`
	Term     uint64 `json:"term,omitempty"`
	LastTerm uint64 `json:"lastTerm,omitempty"` // of its log; earlier releases do not send it
}

func (j *joiner) standing() standing {
	stats := j.store.raft.Stats()
	inLog, _ := strconv.ParseUint(stats["last_log_term"], 10, 64)
	inSnapshot, _ := strconv.ParseUint(stats["last_snapshot_term"], 10, 64)
	return standing{Was: j.was, Term: j.store.Term(), LastTerm: max(inLog, inSnapshot)}
}

// regroup takes one step, for a server that has a state and no leader. others are the running servers of its cluster. done says that this
// server is now the only voter. An error says what is in the way.
func (j *joiner) regroup(ctx context.Context, own admitReply, others []admitReply) (done bool, err error) {
	voters, _ := j.store.voters()
	met := slices.DeleteFunc(append(slices.Clone(others), own), func(r admitReply) bool {
		return r.LastTerm == 0 || !slices.Contains(voters, cmp.Or(r.Was, r.ID))
	})
	stayed := 0
	for _, r := range met {
		if slices.Contains(voters, r.ID) {
			stayed++
		}
	}
	switch {
	case j.was == "" && stayed == len(met), stayed > len(voters)/2, own.LastTerm == 0:
		return false, nil // an ordinary election can help
	case len(met) != len(voters):
		return false, waitingError(fmt.Sprintf("%ss have new addresses, and the cluster has no leader that could record them: %d of the %d voters %v have "+
			"responded. Start all of them with the new addresses in -peers, or start enough of them with their old addresses. Do not empty any directory",
			j.words.server, len(met), len(voters), voters))
	}
	byLog := func(a, b admitReply) int {
		return cmp.Or(cmp.Compare(a.LastTerm, b.LastTerm), cmp.Compare(a.LastIndex, b.LastIndex))
	}
	best := slices.MaxFunc(met, func(a, b admitReply) int { return cmp.Or(byLog(a, b), cmp.Compare(a.ID, b.ID)) })
	for _, r := range others { // a server that is further on may know of other voters
		if byLog(r, best) > 0 {
			best = r
		}
	}
	if best.ID != own.ID {
		return false, waitingError(best.ID + " has the most recent log, and is about to record the new addresses")
	}
	return true, j.appendAlone(ctx, own, met)
}

// appendAlone hands this server's own Raft the new configuration, as a leader would.
func (j *joiner) appendAlone(ctx context.Context, own admitReply, met []admitReply) error {
	next, term := configurationOf([]string{own.ID}), uint64(0)
	follow := func(id string) {
		if !slices.Contains(idsOf(next), id) {
			next.Servers = append(next.Servers, raft.Server{Suffrage: raft.Nonvoter, ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
		}
	}
	for _, r := range met {
		follow(r.ID)
		term = max(term, r.Term+1)
	}
	for _, m := range j.store.Members() {
		if !m.Voter { // a standby that has moved asks to be added
			follow(m.ID)
		}
	}
	j.store.office.aloneUntil.Store(int64(time.Since(j.store.office.began) + regroupBeats*j.cfg.Timeouts.Heartbeat))
	replied := make(chan raft.RPCResponse, 1)
	j.store.gate.pass(raft.RPC{RespChan: replied, Command: &raft.AppendEntriesRequest{RPCHeader: headerOf(own.ID), Term: term,
		PrevLogEntry: own.LastIndex, PrevLogTerm: own.LastTerm,
		Entries: []*raft.Log{{Index: own.LastIndex + 1, Term: term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(next)}}}}, j.cfg.Timeouts.Request)
	select {
	case <-ctx.Done():
		return ctx.Err()
	case reply := <-replied:
		if answer, _ := reply.Response.(*raft.AppendEntriesResponse); reply.Error != nil || !answer.Success {
			return fmt.Errorf("the new addresses could not be written to %s", j.cfg.Dir)
		}
	}
	j.logger.Warn("raft: most "+j.words.server+"s have new addresses: this one has the most recent log, and records them", "members", idsOf(next))
	return nil
}

// isRegrouping reports whether this server waits for another voter, so that it acknowledges nothing with one copy.
func (o *office) isRegrouping() bool {
	if time.Since(o.began) >= time.Duration(o.aloneUntil.Load()) {
		return false
	}
	voters, _ := o.store.voters()
	return len(voters) == 1
}
