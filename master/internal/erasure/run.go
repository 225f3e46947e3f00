package erasure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
)

const (
	// A step that keeps failing pauses for twice as long each time, from one heartbeat interval up to maxRest. A volume with missing
	// shards pauses for maxRepairRest at most.
	maxRest       = 10 * time.Minute
	maxRepairRest = 30 * time.Second
	// reportTimeout bounds the wait for a fresh report.
	reportTimeout = 3 * time.Second
)

// errSkipped is the result of a step that was not taken after all. That is no failure.
var errSkipped = errors.New("the step is no longer due")

// advance starts the first step of a volume that does not pause. It needs c.mu.
func (c *Controller) advance(f *facts) {
	o := decide(f)
	for i := range o.steps {
		s, w := &o.steps[i], c.workOf(f.id)
		if w.rests[s.attempt()].until.After(f.now) {
			continue
		}
		release := func() {}
		if s.order.Step == wire.StepBuild && !s.order.Fed { // the turns bound the encodings, which so take no capacity from repairs
			var ok bool
			if release, ok = c.repair.Allowance.Borrow(s.server, f.liveBytes()); !ok {
				w.outlook.waits = "the servers are busy with other copies and shards"
				continue
			}
		}
		c.begin(f, s)
		if !c.term.Jobs.Start(func() {
			err := c.take(f, s)
			release()
			c.end(f.id, s, err)
		}) {
			release()
		}
		return
	}
}

// begin notes that a step is in progress. It needs c.mu.
func (c *Controller) begin(f *facts, s *step) {
	w := c.workOf(f.id)
	w.doing, w.bytes = s.doing, 0
	c.running++
	c.term.Ledger.Set(space.Coding, f.id, s.claims)
	if s.turn {
		c.turns[f.id] = struct{}{}
	}
	if s.action == compact && f.volume.Coding().Code.ID != 0 {
		c.expanded[f.id] = struct{}{}
	}
}

var notTaken = outage.Kind{Began: "a step of erasure coding has failed, and is tried again"}

// end takes in the result of a step.
func (c *Controller) end(id blob.VolumeID, s *step, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.touch(id)
	w := c.workOf(id)
	w.doing = ""
	c.running--
	if s.begins == nil || err != nil { // a draft keeps the space for its shards until they are built
		c.term.Ledger.Set(space.Coding, id, nil)
	}
	if w.memory.note(s, err); w.memory.draft == nil {
		_, hadTurn := c.turns[id]
		c.freed = c.freed || hadTurn && len(c.turns) >= c.last.turns
		delete(c.turns, id)
	}
	if errors.Is(err, errSkipped) || node.IsConflict(err) || c.term.Ctx.Err() != nil {
		return
	}
	c.term.Troubles.Note(&notTaken, [2]uint32{uint32(id), uint32(s.action)}, err, "volume", uint32(id), "step", s.doing)
	if err == nil {
		if delete(w.rests, s.attempt()); len(w.rests) == 0 {
			w.failure = ""
		}
		return
	}
	most := maxRest
	if w.outlook.missing > 0 || s.order.Step == wire.StepUse {
		most = maxRepairRest
	}
	if w.rests == nil {
		w.rests = map[attempt]rest{}
	}
	pause := min(max(2*w.rests[s.attempt()].pause, c.term.Cfg.Pulse), most)
	failures := w.rests[s.attempt()].failures + 1
	w.rests[s.attempt()], w.failure = rest{pause, c.term.Now().Add(pause), failures}, fmt.Sprintf("%s: %v", s.doing, err)
	if v, ok := c.term.Machine.Volume(id); ok && v.Coding().Code.ID == 0 && s.action == send {
		// The next draft begins with another plan. It must wait too, or it would repeat all the work up to this step at once.
		for _, member := range v.Members {
			plan := attempt{action: send, step: wire.StepPlan, server: member}
			w.rests[plan] = rest{max(pause, w.rests[plan].pause), c.term.Now().Add(pause), failures}
		}
	}
}

// take takes a step, and then fetches the reports and lists that show its effect.
func (c *Controller) take(f *facts, s *step) error {
	t := c.term
	// A member may have obeyed an earlier order since its last report, or an order of masters that have lost their records.
	if s.confirm && !c.askForReports(f.volume.Members) {
		return errors.New("a member does not report")
	}
	if s.confirm && !s.isAmong(decide(c.inspect(f.cluster, f.id)).steps) {
		return errSkipped
	}
	// The facts are older than this check. So they show nothing that a later leader has built, such as the shards of its draft.
	if !t.Lease.Held() || t.Lineage.Objected() != nil {
		return node.ErrNoLeader
	}
	switch s.action {
	case write:
		err := c.write(s.change)
		if err == nil {
			t.Log.Info("erasure coding of a volume", "volume", uint32(f.id), "step", s.doing)
		}
		return err
	case compact:
		defer c.askForReports(f.volume.Members)
		return c.vacuum.Compact(f.volume, f.encodingClass(), s.keepBytes)
	case send:
		return c.sendAll(f, s)
	case relocate:
		return c.repair.Relocate(f.volume, s.server, int64(f.liveBytes()))
	}
	return nil
}

// sendAll sends the parts of a step at the same time. The first failure ends them all.
func (c *Controller) sendAll(f *facts, s *step) error {
	ctx, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	parts := s.parts()
	async.Each(c.term.Clock, len(parts), func(i int) {
		part := &parts[i]
		if err := c.send(ctx, f, part); err != nil && s.order.Fed {
			fail(&partError{fmt.Errorf("on %s: %w", f.server(part.server).address, err), part.server})
		} else if err != nil {
			fail(err)
		}
		switch s.order.Step {
		case wire.StepBuild, wire.StepDelete:
			c.inventory.refresh(part.server)
			if f.server(part.server).free.Tight() { // the next decision depends on the space that is left
				c.askForReports([]state.ServerID{part.server})
			}
		case wire.StepUse:
			c.askForReports([]state.ServerID{part.server})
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

// send repeats an order until the server has carried it out, or has failed to.
func (c *Controller) send(ctx context.Context, f *facts, s *step) error {
	id := f.id
	meter, bytes := c.meterOf(f, &s.order)
	count := func(done uint64) {
		if meter != nil {
			meter.Add(c.term.Now(), done)
		}
	}
	for counted := int64(0); ctx.Err() == nil; {
		count(0)
		var status wire.ErasureStatus
		err := c.term.Order(string(s.server), wire.PathErasure, &s.order, &status)
		var refused *client.StatusError
		switch {
		case errors.As(err, &refused):
			return errors.New(refused.Message)
		case err != nil:
			return err
		case status.Error != "":
			return errors.New(status.Error)
		case !status.Running:
			count(bytes)
			return nil
		}
		c.mu.Lock()
		c.workOf(id).bytes += status.Bytes - counted
		c.mu.Unlock()
		counted = status.Bytes
		if v, ok := c.term.Machine.Volume(id); s.order.Step != wire.StepDelete && (!ok || !node.Served(v)) {
			return errSkipped
		}
		if !c.term.Lease.Held() {
			return node.ErrNoLeader
		}
	}
	return ctx.Err()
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
	c.repair.Touch(slices.Values([]blob.VolumeID{change.ID}))
	return nil
}
