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

// AddServer makes the server that advertises id a member, and a voter if that makes the number of voters odd. It is
// nothing new for one that is a member. Errors are those of Propose and ErrConfig for a malformed id.
func (s *Store) AddServer(ctx context.Context, id string) error {
	return s.add(ctx, id, s.onDisk == nil)
}

func (s *Store) add(ctx context.Context, id string, mayVoteAtOnce bool) error {
	if err := checkAddress(id); err != nil {
		return err
	}
	defer s.callAgain()
	return s.await(ctx, func() error {
		add := s.raft.AddNonvoter
		if voters, _ := s.voters(); len(voters)%2 == 0 && mayVoteAtOnce {
			add = s.raft.AddVoter // the others are a majority with it and without it
		}
		return s.change(func() raft.IndexFuture { return add(raft.ServerID(id), raft.ServerAddress(id), 0, 0) })
	})
}

// callAgain asks for a round of attendance now.
func (s *Store) callAgain() {
	select {
	case s.attendance.due <- struct{}{}:
	default:
	}
}

// balance has the leader make the number of voters odd, as large as can be with the members that answer.
func (s *Store) balance(ctx context.Context) {
	a := s.attendance
	if !s.IsLeader() {
		a.evenness = 0
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Timeouts.Request)
	defer cancel()
	voters, _ := s.voters()
	ready, catchingUp := s.standbys()
	if s.onDisk != nil {
		s.keepCopies(ctx, voters, ready)
		return
	}
	even := len(voters)%2 == 0
	if !even || len(ready) > 0 || catchingUp {
		a.evenness = 0
	}
	switch {
	case even && len(ready) > 0:
		s.promote(ctx, ready[0])
	case !even && len(ready) > 1: // both answer, so the time with an even number is short
		if s.promote(ctx, ready[0]) {
			s.promote(ctx, ready[1])
		}
	case !even && len(ready) == 1 && s.lacksVoter(voters):
		s.promote(ctx, ready[0]) // the number is even then, and the missing one is the least needed
	case even && !catchingUp:
		if a.evenness++; a.evenness > evenRounds {
			s.demote(ctx, s.leastNeeded(voters))
		}
	}
}

// keepCopies is balance for a DiskMachine. Only voters count for a commit, so every member votes once it has caught up: an even number survives
// no more failures than the odd number below it, but two voters keep two copies. A missing member is removed if Peers has another server in its place.
func (s *Store) keepCopies(ctx context.Context, voters, ready []string) {
	for _, id := range ready {
		s.promote(ctx, id)
	}
	for _, m := range s.Members() {
		if m.MissingSince.IsZero() || time.Since(m.MissingSince) < replaceAfter*s.cfg.Timeouts.Heartbeat || m.Voter && len(voters) <= len(s.peers) ||
			slices.ContainsFunc(s.peers, func(peer string) bool { return s.resolver.same(ctx, peer, m.ID) }) {
			continue
		}
		s.logSuffrage(m.ID, "raft: a missing member that is no longer one of the peers was removed", s.RemoveServer(ctx, m.ID))
		return
	}
}

// standbys returns the members without a vote that could have one now, and whether others are on their way there.
func (s *Store) standbys() (ready []string, catchingUp bool) {
	for _, m := range s.Members() {
		reply, here := s.attendance.heard[m.ID]
		switch {
		case m.Voter || !here || reply.NeverVotes || m.Trouble != "":
		case reply.Leader == s.cfg.ID && s.attendance.progress[m.ID].reached:
			ready = append(ready, m.ID)
		default:
			catchingUp = true
		}
	}
	return ready, catchingUp
}

// lacksVoter reports whether a voter is missing or troubled, or is to vote no more, that another member had better replace.
func (s *Store) lacksVoter(voters []string) bool {
	return slices.ContainsFunc(voters, func(id string) bool {
		since := s.attendance.lackOf(id)
		return s.attendance.traitsOf(id).NeverVotes || !since.IsZero() && time.Since(since) > replaceAfter*s.cfg.Timeouts.Heartbeat
	})
}

// leastNeeded returns a voter that is missing, is troubled or is to vote no more, or else the last one that joined; never this server.
func (s *Store) leastNeeded(voters []string) (id string) {
	for _, voter := range voters {
		if voter == s.cfg.ID {
			continue
		}
		if id = voter; !s.attendance.lackOf(voter).IsZero() || s.attendance.traitsOf(voter).NeverVotes {
			return voter
		}
	}
	return id
}

func (s *Store) promote(ctx context.Context, id string) bool {
	err := s.await(ctx, func() error {
		return s.change(func() raft.IndexFuture { return s.raft.AddVoter(raft.ServerID(id), raft.ServerAddress(id), 0, 0) })
	})
	return s.logSuffrage(id, "raft: a "+s.words.server+" votes from now on", err)
}

func (s *Store) demote(ctx context.Context, id string) bool {
	err := s.await(ctx, func() error {
		return s.change(func() raft.IndexFuture { return s.raft.DemoteVoter(raft.ServerID(id), 0, 0) })
	})
	return s.logSuffrage(id, "raft: a master became a standby: an even number of voters tolerates no more failures than one voter less", err)
}

func (s *Store) logSuffrage(id, done string, err error) bool {
	if err != nil {
		s.logger.Warn("raft: the voters could not be changed", s.words.server, id, "error", err)
		return false
	}
	s.logger.Info(done, s.words.server, id)
	return true
}
