package redundancy

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"weed/internal/blob"
	"weed/master/internal/async"
	"weed/master/internal/plan"
	"weed/master/state"
)

const (
	// sweepVolumes is how many volumes the sweep passes in each heartbeat interval.
	sweepVolumes = 4096
	// thoroughPulses is how often the sweep examines all volumes, even if nothing seems to have changed.
	thoroughPulses = 60
	// maxWaiting bounds the units that are examined at a time although they only wait. They take turns.
	maxWaiting = 256
)

// An agenda finds the units whose outlook may have changed. So the number of decisions follows the changes, and not the size of the store.
type agenda struct {
	last    *plan.Cluster // of the last round
	view    *state.View   // of the last round; nil before the first
	stale   idSet         // units that are to be examined
	freed   bool          // a turn or some space has become free since the last round
	hurried bool          // an operator has ended the repair delay since then

	// The units by what they wait for, so that a round need not look at the others.
	ready, underWay, unsure, blocked, cramped, encoding idSet

	cursor   blob.VolumeID // of the sweep
	thorough int           // how many more volumes the sweep examines in any case
	pulses   int
}

func newAgenda() agenda {
	return agenda{last: &plan.Cluster{}, stale: idSet{}, ready: idSet{}, underWay: idSet{}, unsure: idSet{}, blocked: idSet{}, cramped: idSet{}, encoding: idSet{}}
}

// examinees returns the units to decide on now. It needs c.mu.
func (c *Controller) examinees(servers *plan.Cluster, heard idSet, pulse bool) (ids []blob.VolumeID) {
	a, view := &c.agenda, c.term.Machine.View()
	for before, after := range view.ChangesSince(cmp.Or(a.view, view)) {
		heard.put(cmp.Or(after, before).ID, true)
	}
	maps.Copy(a.stale, heard)
	all := c.noteServers(servers, view)
	if all || pulse || a.hurried {
		c.recall(servers, all)
	}
	if pulse {
		c.sweep(servers, view)
	}
	for id := range heard {
		cmp.Or(c.units[id], &unit{}).tried = nil
	}
	if !servers.AwaitsLists() {
		maps.Copy(a.stale, a.unsure)
	}
	waiting := 0
	for id := range a.blocked {
		if waiting++; !a.freed || waiting > maxWaiting {
			break
		}
		a.stale.put(id, true)
	}
	for id := range a.underWay { // a flood of news must not hold these up
		if _, stale := a.stale[id]; stale || pulse || a.freed && c.units[id].outlook.Wait != 0 {
			ids = append(ids, id)
			delete(a.stale, id)
		}
	}
	a.view, a.last, a.freed, a.hurried = view, servers, false, false
	most := len(ids) + maxDecisions
	for id := range a.stale {
		if len(ids) == most {
			break
		}
		ids = append(ids, id)
		delete(a.stale, id)
	}
	slices.Sort(ids)
	return ids
}

// recall adds the units whose repair delay has ended, and all or some of the other units that wait for anything but capacity.
func (c *Controller) recall(servers *plan.Cluster, all bool) {
	waiting := 0
	for id, u := range c.units {
		u.tried = nil
		if since := u.outlook.DelayedSince; all || !since.IsZero() && !since.After(servers.Overdue) {
			c.agenda.stale.put(id, true)
		} else if waiting < maxWaiting && len(u.next) == 0 {
			c.agenda.stale.put(id, true)
			waiting++
		}
	}
}

// file puts a unit into the sets that it belongs to. unsure says that its decision has lacked a list of shards.
func (a *agenda) file(u *unit, unsure bool) {
	o := &u.outlook
	a.ready.put(u.id, len(u.next) > 0)
	a.underWay.put(u.id, u.memory.Transfer.IsOpen() || u.memory.Draft != nil || o.Expanded)
	a.unsure.put(u.id, unsure)
	a.blocked.put(u.id, o.Wait != 0)
	a.cramped.put(u.id, o.Wait == plan.ForSpace)
	a.encoding.put(u.id, o.Encodes && u.failure[ofShards] == "")
}

// noteServers adds the units on the servers that have changed. It reports whether all units that wait need another look.
func (c *Controller) noteServers(servers *plan.Cluster, view *state.View) (all bool) {
	a := &c.agenda
	if a.view == nil || servers.Blind != a.last.Blind || servers.CatchingUp != a.last.CatchingUp {
		view.Volumes()(func(v *state.Volume) bool { return isPlain(v) || a.stale.add(v) })
		for _, id := range c.term.Tree.StrayIDs(1, math.MaxUint32) {
			a.stale.put(id, true)
		}
		a.last = &plan.Cluster{}
	}
	if !servers.Resembles(a.last) {
		a.thorough = view.VolumeCount()
	}
	for _, s := range servers.Servers {
		if s.Resembles(a.last.Server(s.Name)) {
			continue
		}
		if all = true; s.Draining {
			view.VolumesOn(s.Name)(a.stale.add)
		}
		view.ShardsOn(s.Name)(a.stale.add)
		for _, listed := range c.inventory.on(s.Name) {
			a.stale.put(blob.VolumeID(listed.ID), true)
		}
	}
	return all || servers.Growing != a.last.Growing
}

// sweep finds the volumes that have become full or quiet, and the volumes that a change of the cluster concerns.
func (c *Controller) sweep(servers *plan.Cluster, view *state.View) {
	a := &c.agenda
	if a.pulses++; a.pulses%thoroughPulses == 0 {
		a.thorough = view.VolumeCount()
	}
	left, from := sweepVolumes, a.cursor
	a.cursor = 0
	for v := range view.VolumesFrom(from) {
		if left--; left < 0 {
			a.cursor = v.ID
			break
		}
		if u := c.units[v.ID]; (u == nil || len(u.next) == 0) && (a.thorough > 0 || servers.MayBecomeDue(v)) {
			a.stale.add(v)
		}
		a.thorough = max(a.thorough-1, 0)
	}
}

// noteFreed asks for a round that also examines the volumes that wait for a turn or for space. It needs c.mu.
func (c *Controller) noteFreed() {
	c.agenda.freed = true
	async.Kick(c.news.due)
}
