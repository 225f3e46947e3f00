package redundancy

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/plan"
	"weed/master/state"
)

const (
	// sweepVolumes is how many volumes the sweep passes in each heartbeat interval.
	sweepVolumes = 4096
	// thoroughPulses is how often the sweep examines all units, even if nothing seems to have changed.
	thoroughPulses = 60
	// maxWaiting bounds the units that are examined at a time although they only wait. They take turns.
	maxWaiting = 256
)

// An agenda finds the units whose outlook may have changed. So the number of decisions follows the changes, and not the size of the store.
type agenda struct {
	last    *plan.Cluster // of the last round
	view    *state.View   // of the last round; nil before the first
	stale   keys          // units that are to be examined
	freed   bool          // a turn or some space has become free since the last round
	hurried bool          // an operator has ended the repair delay since then

	// The units by what they wait for, so that a round need not look at the others.
	ready, underWay, unsure, blocked, cramped, encoding keys

	cursor   blob.VolumeID // of the sweep
	thorough int           // how many more volumes the sweep examines in any case
	pulses   int
}

func newAgenda() agenda {
	return agenda{last: &plan.Cluster{}, stale: keys{}, ready: keys{}, underWay: keys{}, unsure: keys{}, blocked: keys{}, cramped: keys{}, encoding: keys{}}
}

// examinees returns the units to decide on now. It needs c.mu.
func (c *Controller) examinees(servers *plan.Cluster, heard keys, pulse bool) (ids []key) {
	a, view := &c.agenda, c.term.Machine.View()
	for before, after := range view.ChangesSince(cmp.Or(a.view, view)) {
		heard.add(cmp.Or(after, before))
	}
	maps.Copy(a.stale, heard)
	maps.Copy(a.stale, c.Sets.begun) // they wait for their volumes, and for the encoder
	all := c.noteServers(servers, view)
	if all || pulse || a.hurried {
		c.recall(servers, all)
	}
	if pulse {
		c.sweep(servers, view)
	}
	for id := range heard {
		c.find(id).tried = nil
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
		if a.stale[id] || pulse || a.freed && c.units[id].outlook.Wait != 0 {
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
	slices.SortFunc(ids, key.compare)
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

// file puts a unit into the lists that it belongs to.
func (a *agenda) file(u *unit) {
	o := &u.outlook
	a.ready.put(u.key, len(u.next) > 0)
	a.underWay.put(u.key, u.memory.Transfer.IsOpen() || u.memory.Draft != nil || o.Expanded || o.Stage >= plan.Begun)
	a.unsure.put(u.key, o.Unsure)
	a.blocked.put(u.key, o.Wait != 0)
	a.cramped.put(u.key, o.Wait == plan.ForSpace)
	a.encoding.put(u.key, o.Encodes && u.failure[plan.OfShards] == "")
}

// noteServers adds the units on the servers that have changed. It reports whether all units that wait need another look.
func (c *Controller) noteServers(servers *plan.Cluster, view *state.View) (all bool) {
	a := &c.agenda
	if a.view == nil || servers.Blind != a.last.Blind || servers.CatchingUp != a.last.CatchingUp {
		view.Volumes()(func(v *state.Volume) bool { return isPlain(v) || a.stale.add(v) })
		for _, id := range c.term.Tree.StrayIDs(1, math.MaxUint32) {
			a.stale.put(volumeKey(id), true)
		}
		a.last = &plan.Cluster{}
	}
	if !servers.Resembles(a.last) {
		c.reviewAll(view)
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
			a.stale.put(volumeKey(blob.VolumeID(listed.ID)), true)
		}
	}
	return all || servers.Growing != a.last.Growing
}

// reviewAll has the next sweeps examine all volumes. A set stands for many volumes, so all sets are examined at once.
func (c *Controller) reviewAll(view *state.View) {
	a := &c.agenda
	a.thorough = view.VolumeCount()
	for set := range view.Sets() {
		a.stale[setKey(set.First)] = true
	}
	c.term.Tree.WalkColumns(func(info *wire.VolumeInfo) { a.stale[setKey(blob.VolumeID(info.Column.First))] = true })
}

// sweep finds the volumes that have become full or quiet, and the volumes that a change of the cluster concerns.
func (c *Controller) sweep(servers *plan.Cluster, view *state.View) {
	a := &c.agenda
	if a.pulses++; a.pulses%thoroughPulses == 0 {
		c.reviewAll(view)
	}
	for set := range view.Sets() {
		if set.State != state.ReadOnly { // a wider set may have the space now
			a.stale[setKey(set.First)] = true
		}
	}
	left, from := sweepVolumes, a.cursor
	a.cursor = 0
	for v := range view.VolumesFrom(from) {
		if left--; left < 0 {
			a.cursor = v.ID
			break
		}
		if u := c.units[volumeKey(v.ID)]; (u == nil || len(u.next) == 0) && (a.thorough > 0 || servers.MayBecomeDue(v)) {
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
