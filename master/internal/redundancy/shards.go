package redundancy

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/compaction"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/internal/term"
	"weed/master/state"
)

// takeForShards takes a step for the log or its shards, and then fetches the reports and lists that show its effect.
func (c *Controller) takeForShards(f *plan.Facts, s *plan.Step) (err error) {
	switch err = c.leads(); {
	case err != nil:
	case s.Action == plan.Write:
		if err = c.write(s.Change); err == nil {
			c.term.Log.Info("erasure coding of a volume", "volume", uint32(f.ID), "step", s.Doing)
		} else if node.IsConflict(err) {
			err = errSkipped
		}
	case s.Action == plan.Compact:
		err = compaction.ForCoding(c.term, f.Volume, f.EncodingClass(), s.KeepBytes)
		c.askForReports(f.Volume.Members)
	case s.Action == plan.Send:
		err = c.sendAll(f, s)
	}
	return err
}

// sendAll sends the parts of a step at the same time. The first failure ends them all.
func (c *Controller) sendAll(f *plan.Facts, s *plan.Step) error {
	ctx, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	parts := s.Parts()
	async.Each(c.term.Clock, len(parts), func(i int) {
		part := &parts[i]
		if err := c.send(ctx, f, part); err != nil && s.Order.Fed {
			fail(&plan.PartError{Err: fmt.Errorf("on %s: %w", f.Server(part.Server).Address, err), Server: part.Server})
		} else if err != nil {
			fail(err)
		}
		switch s.Order.Step {
		case wire.StepBuild, wire.StepDelete:
			c.inventory.refresh(part.Server)
			if f.Server(part.Server).Free.Tight() { // the next decision depends on the space that is left
				c.askForReports([]state.ServerID{part.Server})
			}
		case wire.StepUse:
			c.askForReports([]state.ServerID{part.Server})
		}
	})
	return context.Cause(ctx)
}

// askForReports returns true when all of some servers have sent a heartbeat.
func (c *Controller) askForReports(servers []state.ServerID) bool {
	ctx, cancel := context.WithTimeout(c.term.Ctx, reportTimeout)
	defer cancel()
	errs := make([]error, len(servers))
	async.Each(c.term.Clock, len(servers), func(i int) { errs[i] = c.term.Tell(ctx, string(servers[i]), wire.PathVolumeReport, struct{}{}, nil) })
	return errors.Join(errs...) == nil
}

func (c *Controller) send(ctx context.Context, f *plan.Facts, s *plan.Step) error {
	kind, bytes := f.WorkOf(&s.Order)
	counted := int64(0)
	return c.repeat(kind, bytes, func() (bool, string, error) {
		var status wire.ErasureStatus
		if err := c.term.Order(string(s.Server), wire.PathErasure, &s.Order, &status); err != nil || !status.Running {
			return false, status.Error, err
		}
		c.update(f.ID, func(u *unit) { u.bytes, counted = u.bytes+status.Bytes-counted, status.Bytes })
		if v, ok := c.term.Machine.Volume(f.ID); !s.Deletes() && (!ok || !node.Served(v)) {
			return false, "", errSkipped
		}
		return true, status.Error, ctx.Err()
	})
}

// mastersKnow returns ErrRefused unless all masters can record erasure coding.
func mastersKnow(t *term.Term) error {
	if t.Machine.HasErasure() {
		return nil
	}
	if lacking := t.MastersLacking(state.ErasureKind); len(lacking) > 0 {
		return fmt.Errorf("%w yet: the masters %s don't respond, or are too old for erasure coding: start or upgrade them, or remove them with "+
			"cluster.remove if they are gone", node.ErrRefused, strings.Join(lacking, ", "))
	}
	return nil
}

// write puts a change through Raft.
func (c *Controller) write(change state.ErasureChange) error {
	t := c.term
	if err := mastersKnow(t); err != nil {
		return err
	}
	before, _ := t.Machine.Volume(change.ID)
	v, err := state.Only(node.Propose(t.Ctx, t.Store, state.SetErasure(change)))
	t.Records.Sync(change.ID)
	if err != nil {
		return err
	}
	if before.Coding().Sealed && !v.Coding().Sealed && !t.Tree.Blocked(v.ID) {
		_ = t.Records.SetState(v, state.Writable) // otherwise the next report of a copy does it
	}
	return nil
}
