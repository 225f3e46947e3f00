package erasure

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"

	"weed/internal/blob"
	"weed/master/internal/node"
	"weed/master/internal/repair"
	"weed/master/state"
	"weed/topology"
)

// survey returns the servers and settings as they are now. It needs c.mu.
func (c *Controller) survey() *cluster {
	t, view := c.term, c.term.Machine.View()
	flag, wide := t.ErasurePolicy()
	now := &cluster{byName: map[state.ServerID]*server{}, now: t.Now(), termBegan: t.Started, flag: flag, wide: wide, promises: t.Losses() > 0,
		policies: view.Policies(), after: t.Cfg.ErasureAfter,
		sizeLimitBytes: t.Cfg.VolumeSizeLimitBytes, garbageThreshold: t.Cfg.GarbageThreshold, machines: t.Tree.Machines()}
	// A server that is down keeps its last description. The masters soon remove the record of a server that holds nothing, but that
	// server still counts for the choice of a scheme.
	for s := range view.Servers() {
		if node.HasReported(s) {
			now.byName[s.ID] = &server{name: s.ID, dataCenter: s.DataCenter, rack: s.Rack, machine: s.Machine, codes: true, freeSlot: true,
				free: t.FreeOf(nil)}
		}
	}
	for _, s := range c.last.servers {
		if s.presence != gone {
			now.byName[s.name] = new(*s)
		}
	}
	for name, s := range now.byName {
		s.presence, s.address = away, t.LastAddressOf(name)
		if absence, ok := t.Tree.AbsenceOf(string(name)); ok && c.repair.Allowance.IsOverdue(absence.Since) {
			s.presence = gone
		}
	}
	t.Tree.WalkServers(func(s topology.ServerStatus) {
		if !s.Heard {
			return
		}
		at := &server{name: state.ServerID(s.Name), address: s.URL, dataCenter: s.DataCenter, rack: s.Rack, presence: ready, codes: s.Codes,
			machine: s.Machine, freeSlot: s.Free > 0, free: t.FreeOf(s.Disks), disks: s.Disks}
		at.outdated = c.inventory.isOutdated(at.name)
		now.disks += repair.WorkingDisks(s.Disks)
		now.depleted = now.depleted || len(topology.BrokenDisks(s.Disks)) > 0
		if s.Codes && !c.inventory.knows(at.name) {
			at.presence = unknown
		}
		if _, known := c.joined[at.name]; !known && s.Machine != "" {
			c.joined[at.name] = now.now
		}
		now.byName[at.name] = at
	})
	for name, at := range c.joined {
		if now.byName[name] == nil {
			delete(c.joined, name)
		}
		now.growing = now.growing || now.now.Sub(at) < growthPulses*t.Cfg.Pulse
	}
	for _, name := range view.Draining() {
		if s := now.byName[name]; s != nil {
			s.draining = true
		}
	}
	now.depleted = now.depleted || t.Tree.AnyAbsent() || c.disksMissing()
	now.servers = slices.SortedFunc(maps.Values(now.byName), func(a, b *server) int { return cmp.Compare(a.name, b.name) })
	now.turns = now.mostTurns()
	now.measureIntake(t.DefaultPlacement().Copies())
	return now
}

// mostExpanded returns how many volumes may wait as copies for their next encoding.
func (c *cluster) mostExpanded() int { return max(fewestTurns, c.disks/disksPerExpanded) }

// mostTurns returns how many volumes are compacted or encoded at a time. The source's disk does half of the work of an encoding, so
// two volumes keep about three disks busy.
func (c *cluster) mostTurns() int { return max(c.mostExpanded(), c.disks*2/3) }

// gather returns the facts of a volume. It needs c.mu.
func (c *Controller) gather(servers *cluster, id blob.VolumeID) *facts {
	f := &facts{cluster: servers, id: id, copying: c.repair.IsCopying(id), newCode: rand.Uint64() | 3}
	f.turn, f.mayExpand = len(c.turns) < servers.turns, len(c.expanded) < servers.mostExpanded()
	f.alone, f.others = len(c.expanded) == 0, c.term.Ledger.Beside(id)
	f.impatient = !c.crampedSince.IsZero() && servers.now.Sub(c.crampedSince) >= patiencePulses*c.term.Cfg.Pulse
	if w := c.volumes[id]; w != nil {
		f.memory = w.memory
	}
	// The record is read before the reports. Reports of a later epoch then count as not in sync.
	var known bool
	if f.volume, known = c.term.Machine.Volume(id); !known {
		f.removed = c.term.Machine.View().Removed(id)
	}
	c.gatherPieces(f)
	return f
}

// gatherPieces adds the reports of the members and the listed shards to the facts.
func (c *Controller) gatherPieces(f *facts) {
	if f.volume != nil {
		for _, name := range f.volume.Members {
			m := member{name: name}
			m.VolumeInfo, m.reported = c.term.Tree.Report(f.id, string(name))
			f.members = append(f.members, m)
		}
	}
	for _, s := range c.inventory.of(f.id) {
		if at := f.server(s.on); at.presence >= unknown && at.codes {
			f.shards = append(f.shards, s)
		}
	}
}

// inspect returns the facts of a volume for a question.
func (c *Controller) inspect(servers *cluster, id blob.VolumeID) *facts {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.gather(servers, id)
}

// look is survey for a caller without c.mu.
func (c *Controller) look() *cluster {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.survey()
}
