package raftstore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// turnBeats is for how many of Timeouts.Heartbeat a turn lasts unless it is renewed.
const turnBeats = 10

var errTurnTaken = errors.New("another member has the turn")

// turns is the leader's record of the one member that may do work which slows it down. The record is not replicated, because two members that
// work at once only cost speed.
type turns struct {
	part

	mu     sync.Mutex
	term   uint64
	holder string
	until  time.Time
}

// TakeTurn asks the leader whether this server may do work that slows it down. The leader agrees for one member at a time, and only while all
// other members vote and keep up. A turn lasts for ten of Timeouts.Heartbeat, and another call renews it. A leader of an earlier release refuses.
func (s *Store) TakeTurn(ctx context.Context) error {
	switch leader, _ := s.Leader(); leader {
	case "":
		return ErrNoLeader
	case s.cfg.ID:
		return s.turns.grant(s.cfg.ID)
	default:
		_, err := s.messenger.ask(ctx, leader, opTurn)
		return err
	}
}

func (t *turns) grant(id string) error {
	if !t.store.IsLeader() {
		return ErrNotLeader
	}
	for _, m := range t.store.Members() {
		if m.ID != id && (!m.Voter || !m.isFit() || !t.store.attendance.isLevel(m.ID)) {
			return fmt.Errorf("%s is missing or behind", m.ID)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	term, now := t.store.Term(), time.Now()
	// A turn of an earlier leader needs no wait: its holder asks this leader before its next step.
	if term == t.term && id != t.holder && now.Before(t.until) {
		return errTurnTaken
	}
	t.term, t.holder, t.until = term, id, now.Add(turnBeats*t.cfg.Timeouts.Heartbeat)
	return nil
}
