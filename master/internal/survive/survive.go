// Package survive keeps the record of how many disks or machines a cluster is to survive, and gives the volumes the replication for it.
//
// The rest follows from the record elsewhere: node derives the default placement and the policy of erasure coding, and a machine with
// -disks reads the record to choose the number of its seats.
package survive

import (
	"cmp"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/recovery"
	"weed/master/internal/redundancy"
	"weed/master/internal/term"
	"weed/master/state"
)

// Controller is the leader's part.
type Controller struct {
	term     *term.Term
	recovery *recovery.Controller
	runner   *redundancy.Controller
	due      chan struct{}
	changing sync.Mutex             // held while the record or the volumes are changed
	waits    atomic.Pointer[string] // why the last round has failed
}

// New returns the controller of a term.
func New(t *term.Term, rc *recovery.Controller, runner *redundancy.Controller) *Controller {
	c := &Controller{term: t, recovery: rc, runner: runner, due: make(chan struct{}, 1)}
	c.waits.Store(new(""))
	return c
}

// Start records the flag, and completes a change, until the term ends.
func (c *Controller) Start() { c.term.Jobs.Start(func() { c.term.EveryPulseOr(c.due, c.round) }) }

// Status returns the record, and what is in its way.
func (c *Controller) Status() wire.Survive {
	return wire.Survive{Losses: c.term.Machine.Survive().Losses, Flag: c.term.Cfg.Survive, Waits: *c.waits.Load()}
}

func (c *Controller) round(bool) {
	if c.isBlind() {
		return
	}
	var err error
	if c.term.Machine.Survive().Losses == 0 && c.term.Cfg.Survive > 0 {
		_, err = c.set(c.term.Cfg.Survive, false)
	}
	waits := ""
	if err = cmp.Or(err, c.changeVolumes()); err != nil {
		waits = strings.TrimPrefix(err.Error(), node.ErrRefused.Error()+": ")
	}
	if was := c.waits.Swap(&waits); *was != waits && waits != "" && c.term.Ctx.Err() == nil {
		c.term.Log.Warn("the store does not survive as many losses as it should yet", "reason", waits)
	}
}

func (c *Controller) isBlind() bool {
	return c.term.Warming() || c.term.CatchingUp() || c.recovery.Waits()
}

// Set records the losses to survive. With dry it only checks and counts. The error is ErrRefused or ErrNoSpace if the disks, the machines or
// the space are too few, or if a server is too old.
func (c *Controller) Set(losses int, dry bool) (wire.SurvivePlan, error) {
	c.term.AwaitServers()
	if c.term.CatchingUp() || c.recovery.Waits() {
		return wire.SurvivePlan{}, node.ErrCatchingUp
	}
	defer async.Kick(c.due)
	return c.set(losses, dry)
}

func (c *Controller) set(losses int, dry bool) (wire.SurvivePlan, error) {
	c.changing.Lock()
	defer c.changing.Unlock()
	t := c.term
	before, to, hardware := t.Machine.Survive(), t.PlacementFor(losses), c.survey()
	plan := wire.SurvivePlan{Before: before.Losses, Losses: losses, Unit: hardware.unit(), Replication: to.String()}
	if before.Losses == losses {
		return plan, nil
	}
	if err := cmp.Or(c.checkFlags(losses), hardware.check(losses), c.mastersKnow()); err != nil && losses > before.Losses {
		return plan, fmt.Errorf("%w: %w", node.ErrRefused, err)
	}
	if before.Changing && losses > before.Losses && before.Former != to { // the record holds only one former placement
		return plan, fmt.Errorf("%w: the last change has not reached all volumes yet: repeat the command in a moment", node.ErrRefused)
	}
	next := state.Survive{Losses: losses}
	if former := t.PlacementFor(before.Losses); former != to {
		next.Changing, next.Former = true, former
		var parity client.CopiesPlan
		if losses > before.Losses {
			var err error
			if parity, err = c.runner.CheckRaise(former, to, losses); err != nil {
				return plan, err
			}
		}
		copies, err := c.runner.Replicate(c.volumesWith(former), to, true)
		if err != nil {
			return plan, c.withAdvice(err, losses)
		}
		plan.Volumes, plan.CopyBytes, plan.FreeBytes = copies.Volumes+parity.Volumes, copies.CopyBytes+parity.CopyBytes, copies.FreeBytes
		plan.Dissolving = parity.Dissolving
	}
	if dry {
		return plan, nil
	}
	if _, err := node.Propose(t.Ctx, t.Store, state.SetSurvive(next)); err != nil {
		return plan, fmt.Errorf("record the losses to survive: %w", err)
	}
	t.Log.Info("the store is to survive another number of losses", "losses", losses, "unit", plan.Unit, "replication", plan.Replication)
	return plan, nil
}

// withAdvice adds the way that needs the least space: shards with two parity shards need no third copy.
func (c *Controller) withAdvice(err error, losses int) error {
	if policy, _ := c.term.ErasurePolicy(); losses > 1 && !policy.Encodes() && c.term.Cfg.Erasure.Mode == state.Inherit {
		return fmt.Errorf("%w. If space is short, choose 1 first: that encodes the full volumes, which frees space", err)
	}
	return err
}

// checkFlags refuses a scheme of -erasure that survives less.
func (c *Controller) checkFlags(losses int) error {
	if p := c.term.Cfg.Erasure; p.Mode == state.Named && p.Scheme.Parity < losses {
		return fmt.Errorf("the masters run with -erasure=%s, which survives only %d: start them without that flag", p, p.Scheme.Parity)
	}
	return nil
}

func (c *Controller) mastersKnow() error {
	if c.term.Machine.Survive().Losses > 0 { // all masters knew the command when it was first used
		return nil
	}
	if lacking := c.term.MastersLacking(state.SurviveKind); len(lacking) > 0 {
		return fmt.Errorf("the masters %s don't respond, or are too old: start or upgrade them", strings.Join(lacking, ", "))
	}
	return nil
}

// volumesWith returns the volumes that have the former default placement, and are to get another. A volume with any other placement has it
// from its collection or its writer, and keeps it.
func (c *Controller) volumesWith(former blob.Placement) (volumes []*state.Volume) {
	for v := range c.term.Machine.View().Volumes() {
		if node.Served(v) && v.Asked() == former {
			volumes = append(volumes, v)
		}
	}
	return volumes
}

// changeVolumes requests the new placement for the volumes. The record keeps its mark until a round finds no volume left, so a new leader
// goes on, and so does this leader with a volume that was just being created.
func (c *Controller) changeVolumes() error {
	c.changing.Lock()
	defer c.changing.Unlock()
	t := c.term
	record := t.Machine.Survive()
	if !record.Changing {
		return nil
	}
	for v := range t.Machine.View().Volumes() {
		if v.State == state.Creating && v.Placement == record.Former {
			return nil
		}
	}
	to := t.PlacementFor(record.Losses)
	// The sets come first, because they pass their replication on to the volumes into which they dissolve.
	if err := c.runner.Sets.SetPlacement(to, func(s *state.Set) bool { return s.Placement == record.Former }); err != nil {
		return err
	}
	if volumes := c.volumesWith(record.Former); len(volumes) > 0 && record.Former != to {
		_, err := c.runner.Replicate(volumes, to, false)
		return err
	}
	_, err := node.Propose(t.Ctx, t.Store, state.SetSurvive(state.Survive{Losses: record.Losses}))
	return err
}
