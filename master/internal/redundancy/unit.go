package redundancy

import (
	"cmp"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/internal/plan"
	"weed/master/state"
	"weed/topology"
)

// A key names a unit. A set goes by the id of its first column, which is also the id of a volume while the set dissolves.
type key struct {
	id    blob.VolumeID
	isSet bool
}

func volumeKey(id blob.VolumeID) key { return key{id: id} }
func setKey(first blob.VolumeID) key { return key{first, true} }

// keyOf returns the unit of a volume or a column.
func keyOf(view *state.View, id blob.VolumeID) key {
	if view.IsColumn(id) {
		return setKey(view.SetOf(id).First)
	}
	return volumeKey(id)
}

// compare puts volumes first, because a set that dissolves depends on their outlooks.
func (k key) compare(other key) int {
	return cmp.Or(place.FirstIf(other.isSet, k.isSet), cmp.Compare(k.id, other.id))
}

const (
	maxRunning = 64 // steps of each lane, or one for each disk if that is more
	// stuckFailures is how often in a row a step fails before its work is reported as stuck.
	stuckFailures = 3
)

// unit is what the controller keeps for a unit that is not at rest. Controller.mu guards it.
type unit struct {
	key
	memory  plan.Memory
	outlook plan.Outlook // of the last decision, without steps
	steps   int          // of that decision
	next    []pending    // for those that may begin

	running []*plan.Step       // replaced, never changed
	failure [plan.Lanes]string // of the last step that has failed
	bytes   int64              // that the step for the shards has worked through
	rests   map[plan.Attempt]rest
	// keepUntil keeps the failure of a move for a while, although the unit is at rest. Otherwise the move would be marked again at once.
	keepUntil time.Time

	// tried has the steps for the copies that were taken since the last news. They are repeated with the next news or heartbeat interval.
	tried   []plan.Attempt
	slot    *topology.Reservation // for the transfer's copy, until that is created
	release func()                // of the transfer's capacity
}

// pending is what a step waits for.
type pending struct {
	plan.Attempt
	need *plan.Need
}

// rest is the pause of a step that has failed.
type rest struct {
	pause    time.Duration
	until    time.Time
	failures int // in a row
	why      string
}

// longer returns the rest after one more failure.
func (r rest) longer(now time.Time, least, most time.Duration, why string) rest {
	pause := min(max(2*r.pause, least), most)
	return rest{pause, now.Add(pause), r.failures + 1, why}
}

func (u *unit) runs(action plan.Action) bool {
	return slices.ContainsFunc(u.running, func(s *plan.Step) bool { return s.Action == action })
}

// isLocked reports whether a step in progress excludes another step.
func (u *unit) isLocked(a plan.Attempt) bool {
	return slices.ContainsFunc(u.running, func(s *plan.Step) bool { return s.Attempt().Excludes(a) })
}

// changesLog reports whether a step for the log or its shards is in progress.
func (u *unit) changesLog() bool { return u.isLocked(plan.Attempt{Action: plan.Compact}) }

// doing describes a step in progress for the shards or the columns, or returns "".
func (u *unit) doing() (doing string) {
	for _, s := range u.running {
		doing = cmp.Or(doing, s.Doing)
	}
	return doing
}

// isBusy reports whether a move of a shard or a column has to wait.
func (u *unit) isBusy() bool {
	return u.memory.Move != nil || u.doing() != "" || u.isSet && u.steps > 0
}

// stuck says why the first of some kinds of work can't go on, or returns "".
func (u *unit) stuck(kinds ...wire.WorkKind) (why string) {
	for _, kind := range kinds {
		why = cmp.Or(why, u.outlook.Left(kind).Stuck)
	}
	return why
}

func (u *unit) pauses(a plan.Attempt, now time.Time) bool {
	return u.isLocked(a) || slices.Contains(u.tried, a) || u.rests[a].until.After(now)
}

// find returns a unit, or a blank unit for one that is at rest. It needs c.mu, as does all that follows.
func (c *Controller) find(k key) *unit {
	if u := c.units[k]; u != nil {
		return u
	}
	return &unit{key: k}
}

// unitOf is find for a caller that changes the unit.
func (c *Controller) unitOf(k key) *unit {
	if c.units[k] == nil {
		c.units[k] = &unit{key: k}
		c.news.watched.Store(k, nil)
	}
	return c.units[k]
}

func (c *Controller) admits(servers *plan.Cluster, u *unit, p pending) bool {
	// A step with a need has a bound of its own, and must not wait for commands to servers that hang. Nor must an open transfer.
	bounded := p.need != nil || p.Action.Lane() == plan.OfCopies && u.memory.Transfer.IsOpen()
	return !u.isLocked(p.Attempt) && (bounded || c.running[p.Action.Lane()] < max(maxRunning, servers.Disks)) && servers.Admits(p.need)
}

func (c *Controller) mayAdvance(servers *plan.Cluster, u *unit) bool {
	return slices.ContainsFunc(u.next, func(p pending) bool { return c.admits(servers, u, p) })
}

// A decision is an outlook with its facts. Either volume or set is nil.
type decision struct {
	key
	plan.Outlook
	servers *plan.Cluster
	volume  *plan.Facts
	set     *plan.SetFacts
}

// decide asks the planner about a unit. It changes nothing.
func (c *Controller) decide(servers *plan.Cluster, u *unit) *decision {
	d := &decision{key: u.key, servers: servers}
	if u.isSet {
		d.set, d.Outlook = c.Sets.decide(servers, u)
	} else {
		d.volume = c.gather(servers, u.id)
		d.volume.Tidy(u.changesLog())
		d.Outlook = plan.Decide(d.volume)
	}
	return d
}

// examine decides on a unit, and notes its outlook. It forgets a unit that is at rest.
func (c *Controller) examine(servers *plan.Cluster, k key) *decision {
	u := c.find(k)
	d, steps := c.decide(servers, u), slices.Clone(u.running)
	u.next, c.decisions = nil, c.decisions+1
	for i := range d.Steps {
		s := &d.Steps[i]
		if steps = append(steps, s); !u.pauses(s.Attempt(), servers.Now) {
			u.next = append(u.next, pending{s.Attempt(), s.Need})
		}
	}
	for _, s := range steps {
		if r := u.rests[s.Attempt()]; r.failures >= stuckFailures {
			d.NoteFailing(s, r.why+". Check that server and its disk")
		}
	}
	if k.isSet {
		c.Sets.note(u, &d.Outlook)
		c.term.Ledger.Set(space.LostColumns, k.id, d.Owed)
	} else {
		u.memory = d.volume.Memory
		c.term.Ledger.Set(space.LostShards, k.id, d.Owed)
		if c.logObstacles(d.volume, &d.Outlook); !u.changesLog() { // otherwise the facts show only a part of that step
			c.noteEncoding(d.volume, &u.outlook, &d.Outlook)
		}
	}
	if d.IsAtRest() && u.memory.IsEmpty() && len(u.running) == 0 && !servers.Now.Before(u.keepUntil) {
		delete(c.units, k)
		c.news.watched.Delete(k)
		c.agenda.file(&unit{key: k})
		return d
	}
	u.outlook = d.Outlook
	u.outlook.Steps, u.steps, c.units[k] = nil, len(d.Steps), u
	c.news.watched.Store(k, nil)
	c.agenda.file(u)
	return d
}

// noteEncoding accounts for the plain copies that shards are to replace.
func (c *Controller) noteEncoding(f *plan.Facts, before, o *plan.Outlook) {
	// If clients have taken the space of a volume's old shards, only the vacuums of other volumes bring it back. So those must not wait for it.
	k := volumeKey(f.ID)
	stranded := o.Expanded && (o.Wait == plan.ForOperator || o.Wait != 0 && c.stranded[k])
	if c.expanded[k] && !o.Expanded || stranded && !c.stranded[k] {
		c.noteFreed()
	}
	c.expanded.put(k, o.Expanded)
	c.stranded.put(k, stranded)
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

// advance starts the steps of a unit that can begin.
func (c *Controller) advance(servers *plan.Cluster, k key) {
	d, records := c.examine(servers, k), false
	for i := range d.Steps {
		switch s, u := &d.Steps[i], c.units[k]; {
		case u.pauses(s.Attempt(), servers.Now) || !c.admits(servers, u, pending{s.Attempt(), s.Need}):
		case records && s.Record != nil: // it would conflict
		case s.Action == plan.Begin || s.Action == plan.End: // these change only the memory, and so the other steps
			c.noteCopies(d.volume, s, nil)
			c.advance(servers, k)
			return
		default:
			end := c.begin(d, s)
			c.term.Jobs.Start(func() { end(c.take(d, s)) })
			records = records || s.Record != nil
		}
	}
}
