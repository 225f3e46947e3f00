package raftstore

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"weed/internal/task/pause"
)

// Propose has the state machine apply command on every server and returns what this server's Apply
// returned, once a majority holds the command durably. A result that is an error is returned as err.
//
// Errors: *NotLeaderError, ErrNoLeader and ErrClosed say that nothing was proposed. ErrOutcomeUnknown says
// that the command may be applied or not: leadership was lost, or ctx ended (whose error it then wraps too).
func (s *Store) Propose(ctx context.Context, command []byte) (any, error) {
	var result any
	err := s.await(ctx, func() error {
		future := s.raft.Apply(command, 0)
		if err := future.Error(); err != nil {
			return s.explain(err)
		}
		result = future.Response()
		return nil
	})
	if err != nil {
		return nil, err
	}
	if refused, ok := result.(error); ok {
		return nil, refused
	}
	return result, nil
}

// Ready returns nil when this server leads and its state machine has applied everything that was
// acknowledged before it became leader; until then its state may lack acknowledged commands. It costs
// nothing after the first success in a term. Errors are those of Propose.
func (s *Store) Ready(ctx context.Context) error {
	if s.IsLeader() && s.readyTerm.Load() == s.raft.CurrentTerm() {
		return nil
	}
	for s.office.isRegrouping() && s.IsLeader() && pause.For(ctx, s.cfg.Timeouts.Heartbeat/20) {
		s.attendance.callAgain()
	}
	select {
	case s.readySlot <- struct{}{}:
		defer func() { <-s.readySlot }()
	case <-ctx.Done():
		return fmt.Errorf("wait for raft: %w", ctx.Err())
	}
	term := s.raft.CurrentTerm()
	if s.IsLeader() && s.readyTerm.Load() == term {
		return nil
	}
	if err := s.await(ctx, func() error { return s.explain(s.raft.Barrier(0).Error()) }); err != nil {
		return err
	}
	// A barrier that began and ended within one term was this leader's own.
	if s.raft.CurrentTerm() != term {
		return ErrNoLeader
	}
	s.readyTerm.Store(term)
	return nil
}

// VerifyLeader asks a majority whether this server still leads, and returns when the lease began that its replies give: it
// may be a moment before the call. Errors are those of Propose.
func (s *Store) VerifyLeader(ctx context.Context) (since time.Time, err error) {
	asked, term := time.Now(), s.raft.CurrentTerm()
	if err := s.await(ctx, func() error { return s.explain(s.pacer.verifyLeader(s.raft)) }); err != nil {
		return since, err
	}
	voters, _ := s.voters()
	return s.confirmed.since(term, voters, s.cfg.ID, asked), nil
}

// Lease is how long after the time that VerifyLeader has returned no other server can lead, unless this one hands
// leadership over.
func (s *Store) Lease() time.Duration { return s.cfg.Timeouts.Lease }

// await runs a call into Raft, which knows no contexts, and returns early when ctx ends or the Store stalls. With a ctx that
// can't end it waits in any case. What the call captured may be read only after a nil error.
func (s *Store) await(ctx context.Context, call func() error) error {
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("wait for raft: %w", err)
	}
	stalled := s.Stalled()
	// One call that is stuck in Raft is enough.
	if s.office.isSilenced() || isClosed(stalled) && s.office.abandoned.Load() > 0 {
		return fmt.Errorf("%w: %w", s.explain(raft.ErrNotLeader), s.office.stallError())
	}
	if err := s.begin(); err != nil {
		return err
	}
	if ctx.Done() == nil {
		defer s.calls.Done()
		return call()
	}
	done := make(chan error, 1)
	var settled atomic.Bool // by the call's return, or by the caller's
	go func() {
		defer s.calls.Done()
		if done <- call(); settled.Swap(true) {
			s.office.abandoned.Add(-1)
		}
	}()
	var grace <-chan time.Time
	for why := error(nil); ; {
		select {
		case err := <-done:
			return err
		case <-stalled: // a call that needs no disk may still succeed
			stalled, grace = nil, time.After(s.cfg.Timeouts.Heartbeat/2)
			continue
		case <-grace:
			why = s.office.stallError()
		case <-ctx.Done():
			why = ctx.Err()
		}
		if !settled.Swap(true) {
			s.office.abandoned.Add(1)
		}
		return fmt.Errorf("%w: %w", ErrOutcomeUnknown, why)
	}
}

// explain turns Raft's errors into those of this package. An error that it does not know may come from the
// disk, after the command was written.
func (s *Store) explain(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress),
		errors.Is(err, raft.ErrEnqueueTimeout):
		if leader, ok := s.Leader(); ok && leader != s.cfg.ID {
			return &NotLeaderError{Leader: leader}
		}
		return ErrNoLeader
	default:
		return fmt.Errorf("%w: %w", ErrOutcomeUnknown, err)
	}
}
