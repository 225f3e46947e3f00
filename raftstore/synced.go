package raftstore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weed/internal/task/pause"
)

// CheckSynced returns nil if the cluster can count on this server: it has all that the leader had when the call began, its disk works,
// and it votes unless it is a standby. The error says what is missing, and continues a sentence that begins with the server.
func (s *Store) CheckSynced(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Timeouts.Heartbeat)
	defer cancel()
	if trouble := s.Trouble(); trouble != "" {
		return errors.New(trouble)
	}
	leader, led := s.Leader()
	if !led {
		return errors.New("knows no leader")
	}
	said, err := s.messenger.about(), error(nil)
	if leader != s.cfg.ID {
		said, err = s.messenger.ask(ctx, leader, opHello)
	}
	switch {
	case err != nil || said.Leader != leader:
		return fmt.Errorf("gets no response from the leader %s", leader)
	case !slices.Contains(said.Members, s.cfg.ID):
		return errors.New("has not joined yet")
	}
	for s.raft.AppliedIndex() < said.LastIndex {
		if !pause.For(ctx, s.cfg.Timeouts.Heartbeat/50) {
			return fmt.Errorf("is catching up, at entry %d of %d", s.raft.AppliedIndex(), said.LastIndex)
		}
	}
	if s.balancer.awaitsVote() {
		return errors.New("does not vote yet")
	}
	return nil
}

// awaitsVote reports whether this server lacks a vote that balance is going to give it.
func (b *balancer) awaitsVote() bool {
	voters, _ := b.store.voters()
	if b.cfg.NeverVotes || slices.Contains(voters, b.cfg.ID) {
		return false
	}
	standbys := slices.DeleteFunc(b.store.Members(), func(m Member) bool { return m.Voter || m.NeverVotes || !m.isFit() })
	return b.store.onDisk != nil || len(voters)%2 == 0 || len(standbys) > 1
}
