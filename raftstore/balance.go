package raftstore

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// The number of voters stays odd. An even number survives no more failures than the odd one below it, and has one more
// server that can fail: of two, each one stops the cluster. So a server that joins an odd number follows the log without
// a vote, until there is another one, or until it can take the place of a voter that is missing.

const (
	// evenRounds is the number of rounds for which an even number of voters is left alone: a server that lost its
	// directory is taken out and comes back at once.
	evenRounds = 3
	// replaceAfter is for how many of Timeouts.Heartbeat a voter may be missing before a member without a vote takes its
	// place.
	replaceAfter = 10
)

// balancer decides which members vote, while this server leads.
type balancer struct {
	part
	evenness int // rounds in which the number of voters was even for no good reason; owned by attendance.attend
}

// AddServer makes the server that advertises id a member, and a voter if that makes the number of voters odd. It is
// nothing new for one that is a member. Errors are those of Propose and ErrConfig for a malformed id.
func (s *Store) AddServer(ctx context.Context, id string) error {
	return s.balancer.add(ctx, id, s.onDisk == nil)
}

func (b *balancer) add(ctx context.Context, id string, mayVoteAtOnce bool) error {
	if err := checkAddress(id); err != nil {
		return err
	}
	defer b.store.attendance.callAgain()
	return b.store.await(ctx, func() error {
		add := b.store.raft.AddNonvoter
		if voters, _ := b.store.voters(); len(voters)%2 == 0 && mayVoteAtOnce {
			add = b.store.raft.AddVoter // the others are a majority with it and without it
		}
		return b.store.change(func() raft.IndexFuture { return add(raft.ServerID(id), raft.ServerAddress(id), 0, 0) })
	})
}

// balance has the leader make the number of voters odd, as large as can be with the members that answer.
func (b *balancer) balance(ctx context.Context) {
	if !b.store.IsLeader() {
		b.evenness = 0
		return
	}
	ctx, cancel := context.WithTimeout(ctx, b.cfg.Timeouts.Request)
	defer cancel()
	voters, _ := b.store.voters()
	ready, catchingUp := b.standbys()
	if b.store.onDisk != nil {
		b.keepCopies(ctx, voters, ready)
		return
	}
	even := len(voters)%2 == 0
	if !even || len(ready) > 0 || catchingUp {
		b.evenness = 0
	}
	switch {
	case even && len(ready) > 0:
		b.promote(ctx, ready[0])
	case !even && len(ready) > 1: // both answer, so the time with an even number is short
		if b.promote(ctx, ready[0]) {
			b.promote(ctx, ready[1])
		}
	case !even && len(ready) == 1 && b.lacksVoter(voters):
		b.promote(ctx, ready[0]) // the number is even then, and the missing one is the least needed
	case even && !catchingUp:
		if b.evenness++; b.evenness > evenRounds {
			b.demote(ctx, b.leastNeeded(voters))
		}
	}
}

// keepCopies is balance for a DiskMachine. Only voters count for a commit, so every member votes once it has caught up: an even number survives
// no more failures than the odd number below it, but two voters keep two copies. A missing member is removed if Peers has another server in its place.
func (b *balancer) keepCopies(ctx context.Context, voters, ready []string) {
	for _, id := range ready {
		b.promote(ctx, id)
	}
	for _, m := range b.store.Members() {
		if m.MissingSince.IsZero() || time.Since(m.MissingSince) < replaceAfter*b.cfg.Timeouts.Heartbeat || m.Voter && len(voters) <= len(b.peers) ||
			slices.ContainsFunc(b.peers, func(peer string) bool { return b.resolver.same(ctx, peer, m.ID) }) {
			continue
		}
		b.logSuffrage(m.ID, "raft: a missing member that is no longer one of the peers was removed", b.store.RemoveServer(ctx, m.ID))
		return
	}
}

// standbys returns the members without a vote that could have one now, and whether others are on their way there.
func (b *balancer) standbys() (ready []string, catchingUp bool) {
	for _, m := range b.store.Members() {
		reply, here := b.store.attendance.heard[m.ID]
		switch {
		case m.Voter || !here || reply.NeverVotes || m.Trouble != "":
		case reply.Leader == b.cfg.ID && b.store.attendance.progress[m.ID].reached:
			ready = append(ready, m.ID)
		default:
			catchingUp = true
		}
	}
	return ready, catchingUp
}

// lacksVoter reports whether a voter is missing or troubled, or is to vote no more, that another member had better replace.
func (b *balancer) lacksVoter(voters []string) bool {
	return slices.ContainsFunc(voters, func(id string) bool {
		since := b.store.attendance.lackOf(id)
		return b.store.attendance.traitsOf(id).NeverVotes || !since.IsZero() && time.Since(since) > replaceAfter*b.cfg.Timeouts.Heartbeat
	})
}

// leastNeeded returns a voter that is missing, is troubled or is to vote no more, or else the last one that joined; never this server.
func (b *balancer) leastNeeded(voters []string) (id string) {
	for _, voter := range voters {
		if voter == b.cfg.ID {
			continue
		}
		if id = voter; !b.store.attendance.lackOf(voter).IsZero() || b.store.attendance.traitsOf(voter).NeverVotes {
			return voter
		}
	}
	return id
}

func (b *balancer) promote(ctx context.Context, id string) bool {
	err := b.store.await(ctx, func() error {
		return b.store.change(func() raft.IndexFuture { return b.store.raft.AddVoter(raft.ServerID(id), raft.ServerAddress(id), 0, 0) })
	})
	return b.logSuffrage(id, "raft: a "+b.words.server+" votes from now on", err)
}

func (b *balancer) demote(ctx context.Context, id string) bool {
	err := b.store.await(ctx, func() error {
		return b.store.change(func() raft.IndexFuture { return b.store.raft.DemoteVoter(raft.ServerID(id), 0, 0) })
	})
	return b.logSuffrage(id, "raft: a master became a standby: an even number of voters tolerates no more failures than one voter less", err)
}

func (b *balancer) logSuffrage(id, done string, err error) bool {
	if err != nil {
		b.logger.Warn("raft: the voters could not be changed", b.words.server, id, "error", err)
		return false
	}
	b.logger.Info(done, b.words.server, id)
	return true
}
