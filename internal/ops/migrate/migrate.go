// Package migrate moves the metadata of a cluster from one store to another. It copies no chunk.
//
// It reads and writes both stores as a filer does, so it knows no store's format. A pass makes the target equal to the source, whatever the target
// has. That is also how a run resumes: nothing is remembered but the fences.
//
//	step                          source   target
//	1 fence the empty target      -        filling
//	2 copy while filers write     -        filling
//	3 fence the source            paused   filling
//	4 catch up and compare        paused   filling
//	5 retire the source           moved    filling
//	6 open the target             moved    -
//
// Until step 6 the target has taken no write of a filer, and Abort can go back.
package migrate

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"weed/filer/store"
	"weed/internal/meta/fence"
	"weed/internal/meta/kv/raw"
)

const (
	// A live source is copied again while a pass has many changes, so that few are left for the pause.
	livePasses, fewChanges = 4, 10_000
	liftTime               = time.Minute
)

// Store is a metadata store that can take part in a migration.
type Store interface {
	store.Store
	fence.Store
}

// Side is the source or the target.
type Side struct {
	Store
	Location string // for people, without a password
	// Alone says that no filer can use the store during the run. So nothing is gained by a copy before the fence.
	Alone bool
}

// Migration is one run of the command.
type Migration struct {
	From, To Side
	// Say is called with one sentence for each step, and for the progress within a step.
	Say func(string)
	// NewerFeature names something in a bucket's value or in a row's head that needs a format after the first, or returns "".
	NewerFeature func(value []byte) string
}

// NewContext returns the context of a run. The stores must be opened with it, too.
func NewContext(ctx context.Context) context.Context { return fence.WithToken(ctx, newToken()) }

func newToken() string {
	var b [fence.TokenBytes / 2]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// state is what a run finds at its start.
type state struct {
	from, to fence.Fence
	id       string // of the source
}

func (m *Migration) look(ctx context.Context) (s state, err error) {
	// The target comes first. If another run opens it meanwhile, this run fails to take the target's fence over.
	if m.To.Store != nil {
		if s.to, err = m.To.Fence(ctx); err != nil {
			return s, fmt.Errorf("%s: %w", m.To.Location, err)
		}
	}
	var id []byte
	if s.from, err = m.From.Fence(ctx); err == nil {
		id, _, err = m.From.Setting(ctx, raw.SettingID)
	}
	if s.id = string(id); err != nil {
		return s, fmt.Errorf("%s: %w", m.From.Location, err)
	}
	return s, nil
}

// isPair reports whether both fences belong to one migration.
func (s *state) isPair() bool {
	return s.from.Phase != fence.None && s.from.Migration == s.to.Migration
}

// isTarget reports whether the target is an incomplete copy of the source.
func (s *state) isTarget() bool {
	return (s.to.Phase == fence.Filling || s.to.Phase == fence.Clearing) && s.to.Store == s.id
}

// Run moves the metadata, or goes on with that. ctx comes from NewContext.
func (m *Migration) Run(ctx context.Context) error {
	s, err := m.look(ctx)
	if err != nil {
		return err
	}
	if s.from.Phase == fence.Moved && s.to.Phase == fence.None && m.To.hasID(ctx, s.id) {
		m.Say("The metadata has already moved to " + s.from.Other + ".")
		return nil
	}
	if err := m.check(ctx, &s); err != nil {
		return err
	}
	target, err := m.fenceTarget(ctx, &s)
	if err != nil {
		return err
	}
	if s.from.Phase == fence.None && !m.From.Alone {
		if err := m.copyLive(ctx); err != nil {
			return m.stopped(err, "The source is not fenced.")
		}
	}
	began := time.Now()
	found, err := m.retireSource(ctx, s.from, target)
	if err != nil {
		return err
	}
	if err := retry(ctx, func() error { return m.To.SetFence(ctx, target, fence.Fence{}) }); err != nil {
		return m.stopped(fmt.Errorf("open the target: %w", err), "The source takes no writes.")
	}
	m.Say("Both stores are equal: " + found.String() + ".")
	m.Say(fmt.Sprintf("The metadata has moved. The fenced pass took %v. Now start all filers and gateways with %s.", time.Since(began).Round(time.Millisecond), m.To.Location))
	return nil
}

// stopped says in which state a failure or an interrupt leaves the source, and returns err.
func (m *Migration) stopped(err error, state string) error {
	m.Say("The migration has not finished. " + state + " Run the same command to go on, or add -abort to give up. Run only one migration at a time.")
	return err
}

// fenceTarget keeps filers and earlier runs out of the target.
func (m *Migration) fenceTarget(ctx context.Context, s *state) (fence.Fence, error) {
	next := fence.Fence{Phase: fence.Filling, Token: fence.Token(ctx), Migration: s.to.Migration, Store: s.id, Other: m.From.Location}
	if s.to.Phase == fence.None {
		next.Migration = newToken()
	}
	if err := m.To.SetFence(ctx, s.to, next); err != nil {
		return next, fmt.Errorf("fence %s: %w", m.To.Location, err)
	}
	if s.to.Phase == fence.None {
		// A filer may have written since the check.
		if err := m.To.checkEmpty(ctx); err != nil {
			return next, errors.Join(err, m.To.lift(ctx, next))
		}
	}
	return next, nil
}

func (m *Migration) copyLive(ctx context.Context) error {
	m.Say("Copying from " + m.From.Location + " to " + m.To.Location + ". The source still takes writes.")
	// This shortens the pause. The last pass reports what fails here.
	_ = sweep(fence.WithToken(ctx, ""), m.From)
	for range livePasses {
		p := m.newPass(false)
		if err := p.run(ctx); err != nil || p.changes.Load() < fewChanges {
			return err
		}
	}
	return nil
}

// retireSource fences the source, and runs the last pass. After a failure the source takes writes again, if that is possible.
func (m *Migration) retireSource(ctx context.Context, was, target fence.Fence) (*counts, error) {
	paused := target
	paused.Phase, paused.Other = fence.Paused, m.To.Location
	moved := paused
	if moved.Phase = fence.Moved; was.Phase == fence.Moved {
		paused = moved
	}
	m.Say("Fencing the source: writes pause now. Copying what the target lacks, and comparing.")
	last := m.newPass(true)
	err := m.From.SetFence(ctx, was, paused)
	if err == nil {
		err = m.checkFits(ctx)
	}
	if err == nil {
		err = last.run(ctx)
	}
	if err == nil {
		err = retry(ctx, func() error { return m.From.SetFence(ctx, paused, moved) })
	}
	switch {
	case err == nil:
		return &last.counts, nil
	case paused.Phase == fence.Paused && m.From.lift(ctx, paused) == nil:
		return nil, m.stopped(err, "The source takes writes again.")
	}
	return nil, m.stopped(err, "The source may still be fenced.")
}

// lift removes a fence, even after an interrupt.
func (s Side) lift(ctx context.Context, was fence.Fence) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), liftTime)
	defer cancel()
	if err := s.SetFence(ctx, was, fence.Fence{}); err != nil {
		return fmt.Errorf("lift the fence of %s: %w", s.Location, err)
	}
	return nil
}

// Abort gives up a migration that has not finished: the source takes writes again, and the target becomes empty. To may be missing.
func (m *Migration) Abort(ctx context.Context) error {
	s, err := m.look(ctx)
	if err != nil {
		return err
	}
	// A paused source has no target that has taken a write. A source that has moved needs its target as the proof.
	lifts := s.from.Phase == fence.Paused && (s.isPair() || !s.isTarget()) || s.from.Phase == fence.Moved && s.isPair() && s.isTarget()
	switch {
	case s.from.Phase == fence.Paused && m.To.Store != nil && !s.isTarget():
		return fmt.Errorf("the metadata is moving to %s, and %s has no copy of it: give the right store as -to, or leave -to out if that is lost", s.from.Other, m.To.Location)
	case lifts, s.isTarget():
	case s.from.Phase == fence.Moved && m.To.Store == nil:
		return fmt.Errorf("the metadata has moved to %s, which may have taken writes: give that store as -to", s.from.Other)
	case s.from.Phase == fence.Moved:
		return fmt.Errorf("the metadata has moved to %s, which may have taken writes, so the old store can't be used again: to go back, migrate into an empty store", s.from.Other)
	default:
		return errors.New("there is no unfinished migration from this source to this target")
	}
	clearing := s.to
	clearing.Phase, clearing.Token = fence.Clearing, fence.Token(ctx)
	if s.isTarget() { // from now on no run can open the target
		if err := m.To.SetFence(ctx, s.to, clearing); err != nil {
			return fmt.Errorf("%s: %w", m.To.Location, err)
		}
	}
	if lifts {
		if err := m.From.lift(ctx, s.from); err != nil {
			return err
		}
		m.Say("The source takes writes again.")
	}
	if !s.isTarget() {
		m.Say("The incomplete copy in " + s.from.Other + " stays fenced. To empty it, run -abort with that store as -to.")
		return nil
	}
	if err := m.newPass(true).clear(ctx); err != nil {
		return fmt.Errorf("empty the target: %w. Run the same command again", err)
	}
	if err := m.To.lift(ctx, clearing); err != nil {
		return err
	}
	m.Say("The target is empty again.")
	return nil
}
