package redundancy

import (
	"cmp"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/master/internal/plan"
	"weed/master/state"
	"weed/topology"
)

// The lanes. A unit's copies and its shards each take one step at a time, so a long rebuild does not hold up a copy that returns.
const (
	ofShards = iota
	ofCopies
)

func laneOf(s *plan.Step) int {
	if s.Action.IsForCopies() {
		return ofCopies
	}
	return ofShards
}

const (
	maxRunning = 64 // steps of each lane, or one for each disk if that is more
	// stuckFailures is how often in a row a step fails before its work is reported as stuck.
	stuckFailures = 3
)

// unit is what the controller keeps for a unit that is not at rest. Controller.mu guards it.
type unit struct {
	id      blob.VolumeID
	memory  plan.Memory
	outlook plan.Outlook // of the last decision, without steps
	urgency plan.Urgency
	next    []pending // for the steps of that decision that may begin

	busy    [2]int    // steps in progress, by lane. Only vacuums overlap: see Controller.Vacuum
	failure [2]string // of the last step that has failed, by lane

	doing string // the step for the shards
	bytes int64  // that this step has worked through
	rests map[plan.Attempt]rest
	// keepUntil keeps the failure of a move for a while, although the unit is at rest. Otherwise the move would be marked again at once.
	keepUntil time.Time

	// tried has the steps for the copies that were taken since the last news. They are repeated with the next news or heartbeat interval.
	tried    []plan.Attempt
	deleting bool                  // the step in progress deletes a copy
	slot     *topology.Reservation // for the transfer's copy, until that is created
	release  func()                // of the transfer's capacity
}

// pending is what a step waits for.
type pending struct {
	lane int
	need *plan.Need
}

// rest is the pause of a step that has failed.
type rest struct {
	pause    time.Duration
	until    time.Time
	failures int // in a row
}

func (u *unit) pauses(s *plan.Step, now time.Time) bool {
	return u.busy[laneOf(s)] > 0 || slices.Contains(u.tried, s.Attempt()) || u.rests[s.Attempt()].until.After(now)
}

// unitOf needs c.mu, as does all that follows.
func (c *Controller) unitOf(id blob.VolumeID) *unit {
	if c.units[id] == nil {
		c.units[id] = &unit{id: id}
		c.news.watched.Store(id, nil)
	}
	return c.units[id]
}

func (c *Controller) admits(servers *plan.Cluster, u *unit, p pending) bool {
	// Transfers have a bound of their own, and must not wait for commands to servers that hang.
	transfers := p.lane == ofCopies && (p.need != nil || u.memory.Transfer.IsOpen())
	return (transfers || c.running[p.lane] < max(maxRunning, servers.Disks)) && servers.Admits(p.need)
}

func (c *Controller) mayAdvance(servers *plan.Cluster, u *unit) bool {
	return slices.ContainsFunc(u.next, func(p pending) bool { return u.busy[p.lane] == 0 && c.admits(servers, u, p) })
}

// examine decides on a unit, and notes its outlook. It forgets a unit that is at rest.
func (c *Controller) examine(servers *plan.Cluster, id blob.VolumeID) (*plan.Facts, []plan.Step) {
	f, u := c.gather(servers, id), cmp.Or(c.units[id], &unit{})
	f.Tidy(u.busy[ofShards] > 0)
	o := plan.Decide(f)
	c.decisions++
	c.logObstacles(f, &o)
	if u.busy[ofShards] == 0 { // otherwise the facts show only a part of that step
		c.noteEncoding(f, &u.outlook, &o)
	}
	unlisted := func(name state.ServerID) bool { return f.Server(name).Presence == plan.Unknown }
	unsure := !f.Blind && (slices.ContainsFunc(f.Volume.Coding().Code.Holders, unlisted) ||
		slices.ContainsFunc(f.Shards, func(s plan.Shard) bool { return unlisted(s.On) }) || o.Waits != "" && f.AwaitsLists())
	if o.IsAtRest() && f.Memory.IsEmpty() && !unsure && u.busy == [2]int{} && !f.Now.Before(u.keepUntil) {
		delete(c.units, id)
		c.news.watched.Delete(id)
		c.agenda.file(&unit{id: id}, false)
		return f, nil
	}
	u = c.unitOf(id)
	u.memory, u.outlook, u.urgency, u.next = f.Memory, o, f.Urgency(&o), nil
	u.outlook.Steps = nil
	for i := range o.Steps {
		s := &o.Steps[i]
		if !u.pauses(s, f.Now) {
			u.next = append(u.next, pending{laneOf(s), s.Need})
		}
		if len(o.Backlog) > 0 && u.rests[s.Attempt()].failures >= stuckFailures {
			o.Backlog[0].Stuck = cmp.Or(o.Backlog[0].Stuck, u.failure[ofShards]+". Check that server and its disk")
		}
	}
	c.agenda.file(u, unsure)
	return f, o.Steps
}

// noteEncoding accounts for the plain copies that shards are to replace.
func (c *Controller) noteEncoding(f *plan.Facts, before, o *plan.Outlook) {
	if _, was := c.expanded[f.ID]; o.Expanded {
		c.expanded.put(f.ID, true)
	} else if was {
		delete(c.expanded, f.ID)
		c.noteFreed()
	}
	c.term.Ledger.Set(space.Waiting, f.ID, o.Frees)
	if frees := len(o.Frees) > 0; frees != (len(before.Frees) > 0) && f.Tight && (!frees || f.Volume.Coding().Code.ID == 0) {
		c.noteFreed() // other volumes have that space now, or may count on it
	}
}

// logObstacles logs each reason once, for the first volume that has it.
func (c *Controller) logObstacles(f *plan.Facts, o *plan.Outlook) {
	warn := func(what, reason string) {
		if len(c.logged) > maxWaiting {
			clear(c.logged)
		}
		if f.Now.Sub(c.logged[what+reason]) > time.Hour {
			c.term.Log.Warn(what, "first", uint32(f.ID), "reason", reason)
		}
		c.logged[what+reason] = f.Now
	}
	if o.Wait == plan.ForOperator {
		warn("volumes are not erasure-coded as their policy asks", o.Waits)
	}
	if o.RepairStuck != nil {
		warn("a missing copy of a volume can't be re-created", o.RepairStuck.Error())
	} else if o.LeaveStuck != nil {
		warn("a copy of a volume can't leave its server", o.LeaveStuck.Error())
	}
}

// advance starts the first step of each lane that can begin.
func (c *Controller) advance(servers *plan.Cluster, id blob.VolumeID) {
	f, steps := c.examine(servers, id)
	for i := range steps {
		s, u := &steps[i], c.units[id]
		switch {
		case u.pauses(s, f.Now) || !c.admits(servers, u, pending{laneOf(s), s.Need}):
		case s.Action == plan.Begin || s.Action == plan.End: // these change only the memory, and so the other steps
			c.noteCopies(f, s, nil)
			c.advance(servers, id)
			return
		default:
			c.start(f, s)
		}
	}
}
