package redundancy

import (
	"errors"
	"fmt"
	"time"

	"weed/internal/cluster/space"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/plan"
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

// start takes a step in the background. It needs c.mu.
func (c *Controller) start(f *plan.Facts, s *plan.Step) {
	end := c.begin(f, s)
	c.term.Jobs.Start(func() {
		if s.Action.IsForCopies() {
			end(c.takeForCopies(f, s))
		} else {
			end(c.takeForShards(f, s))
		}
	})
}

// begin locks a step's lane, and takes its capacity, space and turn. It needs c.mu, and end takes c.mu.
func (c *Controller) begin(f *plan.Facts, s *plan.Step) (end func(error)) {
	u, lane, release := c.unitOf(f.ID), laneOf(s), func() {}
	u.busy[lane]++
	c.running[lane]++
	if s.Need != nil {
		release = f.Take(s.Need, s.Server)
	}
	if lane == ofCopies {
		u.tried, u.deleting = append(u.tried, s.Attempt()), s.Action == plan.DeleteCopy
	} else {
		u.doing, u.bytes = s.Doing, 0
		c.term.Ledger.Set(space.Coding, f.ID, s.Claims)
	}
	if s.Turn {
		c.turns.put(f.ID, true)
	}
	if s.Action == plan.Compact && f.Volume.Coding().Code.ID != 0 {
		c.expanded.put(f.ID, true)
	}
	return func(err error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		u.busy[lane]--
		c.running[lane]--
		if release(); lane == ofCopies {
			c.noteCopies(f, s, err)
		} else {
			c.noteShards(u, s, err)
		}
		c.agenda.stale.put(f.ID, true)
		async.Kick(c.news.due)
	}
}

var notTaken = outage.Kind{Began: "a step of erasure coding has failed, and is tried again"}

// noteShards takes in the result of a step for the log or its shards. It needs c.mu.
func (c *Controller) noteShards(u *unit, s *plan.Step, err error) {
	if u.doing = ""; s.Begins == nil || err != nil { // a draft keeps the space for its shards until they are built
		c.term.Ledger.Set(space.Coding, u.id, nil)
	}
	if u.memory.Note(s, err); u.memory.Draft == nil {
		_, hadTurn := c.turns[u.id]
		c.agenda.freed = c.agenda.freed || hadTurn && len(c.turns) >= c.agenda.last.Turns
		delete(c.turns, u.id)
	}
	if errors.Is(err, errSkipped) || node.IsConflict(err) || c.term.Ctx.Err() != nil {
		return
	}
	c.term.Troubles.Note(&notTaken, [2]uint32{uint32(u.id), uint32(s.Action)}, err, "volume", uint32(u.id), "step", s.Doing)
	if err == nil {
		if delete(u.rests, s.Attempt()); len(u.rests) == 0 {
			u.failure[ofShards] = ""
		}
		return
	}
	if s.Need != nil {
		u.keepUntil = c.term.Now().Add(maxRepairRest)
	}
	most := maxRest
	if u.outlook.Missing > 0 || s.Order.Step == wire.StepUse {
		most = maxRepairRest
	}
	if u.rests == nil {
		u.rests = map[plan.Attempt]rest{}
	}
	pause := min(max(2*u.rests[s.Attempt()].pause, c.term.Cfg.Pulse), most)
	failures := u.rests[s.Attempt()].failures + 1
	u.rests[s.Attempt()], u.failure[ofShards] = rest{pause, c.term.Now().Add(pause), failures}, fmt.Sprintf("%s: %v", s.Doing, err)
	if v, ok := c.term.Machine.Volume(u.id); ok && v.Coding().Code.ID == 0 && s.Action == plan.Send {
		// The next draft begins with another plan. It must wait too, or it would repeat all the work up to this step at once.
		for _, member := range v.Members {
			first := plan.Attempt{Action: plan.Send, Step: wire.StepPlan, Server: member}
			u.rests[first] = rest{max(pause, u.rests[first].pause), c.term.Now().Add(pause), failures}
		}
	}
}

// confirm returns nil if the latest facts still give a step, and this master may take it.
func (c *Controller) confirm(f *plan.Facts, s *plan.Step) error {
	c.mu.Lock()
	due := s.IsAmong(plan.Decide(c.gather(f.Cluster, f.ID)).Steps)
	c.mu.Unlock()
	if !due {
		return errSkipped
	}
	return c.leads()
}

// leads follows a decision. The facts are older than this check, so they show nothing that a later leader has built.
func (c *Controller) leads() error {
	if !c.term.Lease.Held() || c.term.Lineage.Objected() != nil {
		return node.ErrNoLeader
	}
	return nil
}
