package raftstore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// Member is a server of the cluster.
type Member struct {
	ID     string // advertised host:port
	Voter  bool
	Leader bool // as far as this server knows
	// MissingSince is when this server began to miss it, zero while it answers; Reason says what is wrong.
	MissingSince time.Time
	Reason       string
	// Sick says that the member's DiskMachine is not healthy, that its log is damaged, or that its disk is bad.
	Sick bool
	// Trouble says why the cluster can't count on a member that responds, and what to do. It continues a sentence that begins with the ID.
	Trouble      string
	TroubleSince time.Time
	// NeverVotes, Place and Machine are from the member's Config, once it has answered.
	NeverVotes bool
	Place      string
	Machine    string
}

// isFit reports whether the member responds, and could lead.
func (m Member) isFit() bool { return m.MissingSince.IsZero() && m.Trouble == "" && !m.Sick }

// Members lists the cluster's latest configuration as this server knows it, in the order of joining; it is
// empty until this server has become part of one.
func (s *Store) Members() []Member {
	leader, _ := s.Leader()
	var members []Member
	for _, server := range s.configuration() {
		id := string(server.ID)
		gone, said := s.attendance.of(id), s.attendance.traitsOf(id)
		if id == s.cfg.ID {
			said = s.messenger.traits()
		}
		trouble := s.attendance.troubleOf(id)
		if id == s.cfg.ID && said.Trouble != "" { // this is newer than the last roll call
			trouble = absence{cmp.Or(trouble.since, time.Now()), said.Trouble}
		}
		members = append(members, Member{ID: id, Voter: server.Suffrage == raft.Voter, Leader: id == leader,
			MissingSince: gone.since, Reason: gone.reason, NeverVotes: said.NeverVotes, Place: said.Place, Machine: said.Machine, Sick: said.Sick,
			Trouble: trouble.reason, TroubleSince: trouble.since})
	}
	return members
}

// RemoveServer takes a server out of the cluster; one that is no member is nothing new. A leader that takes
// itself out stops leading. Errors are those of Propose, and ErrConfig for the last voter.
func (s *Store) RemoveServer(ctx context.Context, id string) error {
	defer s.attendance.callAgain()
	return s.await(ctx, func() error {
		voters, known := s.voters()
		switch {
		case !s.IsLeader():
			return s.explain(raft.ErrNotLeader)
		case !slices.Contains(known, id):
			// Only what is committed after that configuration proves that it holds, and that this server
			// was not deposed: a server without state relies on it (see comeBack).
			return s.explain(s.raft.Barrier(0).Error())
		case len(voters) == 1 && voters[0] == id:
			return fmt.Errorf("%w: %s is the last voter of the cluster", ErrConfig, id)
		}
		return s.change(func() raft.IndexFuture { return s.raft.RemoveServer(raft.ServerID(id), 0, 0) })
	})
}

// change alters who the members are, if a majority answers. Raft goes by a change as soon as it is in the log of the leader,
// so one that can't be committed may leave out just those with which there would be a majority again.
func (s *Store) change(alter func() raft.IndexFuture) error {
	if err := s.pacer.verifyLeader(s.raft); err != nil {
		return s.explain(err)
	}
	return s.explain(alter().Error())
}

// TransferLeadership hands leadership to the member to, or to the most advanced one when to is "". It
// returns once the other server has been told to take over, within about Timeouts.Election. Errors are
// those of Propose, and ErrConfig when to is no Heir.
func (s *Store) TransferLeadership(ctx context.Context, to string) error {
	defer s.confirmed.renounce() // if it comes to nothing, others may have been asked for their votes all the same
	others := s.Heirs()
	if s.IsLeader() && len(others) > 0 && (to == "" || slices.Contains(others, to)) {
		if voters, _ := s.voters(); len(voters) == 1 { // the heir has no vote yet
			if to == "" {
				to = others[0]
			}
			if !s.balancer.promote(ctx, to) {
				return ErrNoLeader
			}
		}
	}
	return s.await(ctx, func() error {
		defer s.pacer.suspend()()
		switch {
		case !s.IsLeader():
			return s.explain(raft.ErrNotLeader)
		case len(others) == 0:
			return fmt.Errorf("%w: there is no other voter to hand leadership to", ErrConfig)
		case to == "":
			return s.explain(s.office.handOver())
		case !slices.Contains(others, to):
			return fmt.Errorf("%w: %s is not one of the other voters %v", ErrConfig, to, others)
		}
		return s.explain(s.raft.LeadershipTransferToServer(raft.ServerID(to), raft.ServerAddress(to)).Error())
	})
}

// Heirs lists the members to which this server could hand leadership: the other voters, or where there are none those
// that could become one. Members that are missing or troubled come last.
func (s *Store) Heirs() (heirs []string) {
	members := s.Members()
	voters, _ := s.voters()
	var unfit []string
	for _, m := range members {
		switch {
		case m.ID == s.cfg.ID || m.NeverVotes || !m.Voter && len(voters) != 1:
		case m.isFit():
			heirs = append(heirs, m.ID)
		default:
			unfit = append(unfit, m.ID)
		}
	}
	return append(heirs, unfit...)
}

// voters lists the ids of the voters, and of all members.
func (s *Store) voters() (voters, all []string) {
	for _, m := range s.Members() {
		all = append(all, m.ID)
		if m.Voter {
			voters = append(voters, m.ID)
		}
	}
	return voters, all
}
