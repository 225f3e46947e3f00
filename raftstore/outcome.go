package raftstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"weed/internal/task/pause"
)

// Commit is Propose for a DiskMachine. If this server loses its leadership while the command is in flight, Commit waits until the next
// leader has decided on the command. A pause of a second is enough for such a loss.
//
// The errors are those of Propose, and ErrNoLeader also stands for a command that was discarded. ctx ends only the wait for the next leader.
func (s *Store) Commit(ctx context.Context, command []byte) error {
	return s.await(context.Background(), func() error {
		term := s.raft.CurrentTerm()
		if s.raft.State() != raft.Leader || s.raft.CurrentTerm() != term {
			return s.explain(raft.ErrNotLeader)
		}
		future := s.raft.Apply(command, 0)
		switch err := future.Error(); {
		case errors.Is(err, raft.ErrLeadershipLost) && future.Index() != 0 && s.onDisk != nil:
			return s.onDisk.awaitOutcome(ctx, &raft.Log{Index: future.Index(), Term: term, Data: command})
		case err != nil:
			return s.explain(err)
		}
		refusal, _ := future.Response().(error)
		return refusal
	})
}

var errUndecided = fmt.Errorf("%w: %w", ErrOutcomeUnknown, raft.ErrLeadershipLost)

// awaitOutcome finds out what has become of an entry that this server has appended as the leader.
func (o *onDisk) awaitOutcome(ctx context.Context, own *raft.Log) error {
	ctx, cancel := context.WithTimeout(ctx, pause.Limit)
	defer cancel()
	s, received := o.store, o.received.Load()
	// A state that is being received does not show single commands, and the machine may wait for this call before it takes that state.
	for o.received.Load() == received && !isClosed(s.Stalled()) && !s.attendance.majorityIsDown.Load() {
		if s.raft.AppliedIndex() >= own.Index {
			if final, err := o.outcome(own); final {
				return err
			}
		}
		if !pause.For(ctx, s.cfg.Timeouts.Heartbeat/50) {
			break
		}
	}
	return errUndecided
}

// outcome compares an entry with the committed entry at its index.
func (o *onDisk) outcome(own *raft.Log) (final bool, _ error) {
	var committed raft.Log
	switch err := o.log.GetLog(own.Index, &committed); {
	case err != nil, isStandIn(&committed), o.checkpoint().Meta.Index >= own.Index:
		return true, errUndecided // below a checkpoint from another server, the log may have entries that were never committed
	case committed.Type != raft.LogCommand || !bytes.Equal(committed.Data, own.Data):
		return true, ErrNoLeader
	case committed.Term != own.Term:
		return true, errUndecided // another leader may have proposed the same bytes for another client
	case o.applied.Load() < own.Index:
		return false, nil
	case o.refused.Load() >= own.Index:
		return true, errUndecided
	}
	return true, nil
}
