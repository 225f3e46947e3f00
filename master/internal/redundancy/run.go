package redundancy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/plan"
)

const (
	// A step that keeps failing pauses for twice as long each time, from one heartbeat interval up to maxRest. A repair, and a
	// step that costs little, pauses for maxRepairRest at most.
	maxRest       = 10 * time.Minute
	maxRepairRest = 30 * time.Second
	// reportTimeout bounds the wait for a fresh report.
	reportTimeout = 3 * time.Second
)

// errSkipped is the result of a step that was not taken after all. That is no failure.
var errSkipped = errors.New("the step is no longer due")

var errNoReport = errors.New("a volume server does not report")

// begin locks a unit for a step, and takes the step's capacity, space and turn. It needs c.mu, and end takes c.mu.
func (c *Controller) begin(d *decision, s *plan.Step) (end func(error)) {
	u, lane, piece := c.unitOf(d.key), s.Action.Lane(), d.id+blob.VolumeID(s.Position)
	release := func() { c.running[lane]-- }
	if u.running = append(slices.Clip(u.running), s); s.Need != nil {
		release = d.servers.Take(s.Need, s.Server)
	} else {
		c.running[lane]++
	}
	claims := lane == plan.OfShards || lane == plan.OfColumns && s.Claims != nil
	if claims {
		u.bytes = 0
		c.term.Ledger.Set(space.Coding, piece, s.Claims)
	}
	switch c.turns.put(d.key, s.Turn || c.turns[d.key]); {
	case lane == plan.OfCopies:
		u.tried = append(u.tried, s.Attempt())
	case s.Action == plan.Compact && d.volume.Volume.Coding().Code.ID != 0:
		c.expanded[d.key] = true
	case s.Action == plan.TwinColumn:
		c.Sets.begun[d.key], c.Sets.twinned[d.key] = true, true
	}
	return func(err error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		u.running = slices.DeleteFunc(slices.Clone(u.running), func(other *plan.Step) bool { return other == s })
		if release(); claims && (s.Begins == nil || err != nil) { // a draft keeps the space for its shards until they are built
			c.term.Ledger.Set(space.Coding, piece, nil)
		}
		if lane == plan.OfCopies {
			c.noteCopies(d.volume, s, err)
		} else {
			c.noteResult(u, s, err)
		}
		c.agenda.stale[d.key] = true
		async.Kick(c.news.due)
	}
}

// take takes a step, and then fetches the reports that show its effect.
func (c *Controller) take(d *decision, s *plan.Step) error {
	if s.Action == plan.DeleteCopy { // the server stays out of the group from the comparison on
		defer c.groups.Veto(d.id, s.Server)()
	}
	if s.Deletes() {
		if err := c.confirm(d, s); err != nil {
			return err
		}
	}
	switch s.Action.Lane() {
	case plan.OfCopies:
		return c.takeForCopies(d.volume, s)
	case plan.OfShards:
		return c.takeForShards(d.volume, s)
	}
	return c.Sets.take(d.set, s)
}

// confirm comes before each deletion. It returns nil if fresh facts still give the step, and this master may take it.
func (c *Controller) confirm(d *decision, s *plan.Step) (err error) {
	switch {
	case s.Action == plan.DeleteCopy && s.Server != d.volume.Memory.Transfer.To: // an unfinished copy has nothing of its own
		err = c.compare(d.volume, d.volume.OrphanOn(s.Server))
	case s.Action == plan.RemoveSet:
		err = c.Sets.sendAll(s)
	}
	if err != nil || !c.askForReports(s.Witnesses) {
		return cmp.Or(err, errNoReport)
	}
	servers := d.servers // under writes, a new survey would often lack a list of shards, and so put off the deletions that free space
	if d.isSet {
		servers = c.look()
	}
	c.mu.Lock()
	due := s.IsAmong(c.decide(servers, c.find(d.key)).Steps)
	if c.mu.Unlock(); !due {
		return errSkipped
	}
	return c.leads()
}

var notTaken = outage.Kind{Began: "a step of erasure coding has failed, and is tried again"}

// noteResult takes in the result of a step for shards or columns. It needs c.mu.
func (c *Controller) noteResult(u *unit, s *plan.Step, err error) {
	t, a, lane := c.term, s.Attempt(), s.Action.Lane()
	skipped := errors.Is(err, errSkipped) || t.Ctx.Err() != nil
	if !skipped || lane == plan.OfShards { // a draft ends with any step that does not succeed
		u.memory.Note(s, err)
	}
	if u.memory.Draft == nil && c.turns[u.key] {
		c.agenda.freed = c.agenda.freed || len(c.turns) >= c.agenda.last.Turns
		delete(c.turns, u.key)
	}
	if skipped {
		return
	}
	t.Troubles.Note(&notTaken, [2]uint32{uint32(u.id), uint32(s.Action)}, err, "volume", uint32(u.id), "step", s.Doing)
	if u.rests == nil {
		u.rests = map[plan.Attempt]rest{}
	}
	if err == nil {
		if delete(u.rests, a); len(s.Orders) > 0 { // a server whose reports do not show the effect must not get the order in each round
			u.rests[a] = rest{until: t.Now().Add(t.Cfg.Pulse / 2)}
		} else if len(u.rests) == 0 {
			u.failure[lane] = ""
		}
		return
	}
	if s.Work == wire.WorkBalance { // the column that was to move has to be rebuilt now
		u.keepUntil = t.Now().Add(maxRest)
	} else if s.Need != nil {
		u.keepUntil = t.Now().Add(maxRepairRest)
	}
	most := maxRest
	if u.outlook.Missing > 0 || s.Order.Step == wire.StepUse || u.isSet && s.Action != plan.TwinColumn && s.Action != plan.VerifyVolume {
		most = maxRepairRest
	}
	r := u.rests[a].longer(t.Now(), t.Cfg.Pulse, most, fmt.Sprintf("%s: %v", s.Doing, err))
	u.rests[a], u.failure[lane] = r, r.why
	if v, ok := t.Machine.Volume(u.id); ok && v.Coding().Code.ID == 0 && s.Action == plan.Send {
		// The next draft begins with another plan. It must wait too, or it would repeat all the work up to this step at once.
		for _, member := range v.Members {
			first := plan.Attempt{Action: plan.Send, Step: wire.StepPlan, Server: member}
			u.rests[first] = rest{max(r.pause, u.rests[first].pause), r.until, r.failures, r.why}
		}
	}
}

// repeat sends an order until the server has carried it out, or has failed to. The bytes then count for a kind of work, which may be "".
func (c *Controller) repeat(kind wire.WorkKind, bytes uint64, send func() (running bool, failure string, err error)) error {
	count := func(bytes uint64) {
		if kind != "" {
			c.term.Meters[kind].Add(c.term.Now(), bytes)
		}
	}
	for {
		count(0)
		running, failure, err := send()
		switch refused, _ := errors.AsType[*client.StatusError](err); {
		case refused != nil:
			return errors.New(refused.Message)
		case err != nil:
			return err
		case failure != "":
			return errors.New(failure)
		case !running:
			count(bytes)
			return nil
		case !c.term.Lease.Held():
			return node.ErrNoLeader
		}
	}
}

// leads follows a decision. The facts are older than this check, so they show nothing that a later leader has built.
func (c *Controller) leads() error {
	if !c.term.Lease.Held() || c.term.Lineage.Objected() != nil {
		return node.ErrNoLeader
	}
	return nil
}
