package redundancy

import (
	"iter"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/internal/plan"
	"weed/master/state"
	"weed/topology"
)

// growthPulses is for how many heartbeat intervals no scheme is chosen, and no shard is rebuilt or moved, after a new disk has joined. The disks
// of a machine start together, but report one by one, and a volume would keep the weaker scheme that fits the first of them.
const growthPulses = 2

// overdue returns the time since which a piece has to be missing to be replaced now. It needs c.mu.
func (c *Controller) overdue() time.Time {
	return slices.MaxFunc([]time.Time{c.term.Now().Add(-c.term.Cfg.RepairDelay), c.hurry}, time.Time.Compare)
}

// survey returns the servers and settings as they are now. It needs c.mu.
func (c *Controller) survey() *plan.Cluster {
	t, view := c.term, c.term.Machine.View()
	now := &plan.Cluster{Now: t.Now(), TermBegan: t.Started, Overdue: c.overdue(), Pulse: t.Cfg.Pulse, Losses: t.Losses(), Default: t.DefaultPlacement(),
		Policies: view.Policies(), After: t.Cfg.ErasureAfter, GarbageThreshold: t.Cfg.GarbageThreshold,
		Vacuums: c.Freeing.Vacuums(), Warming: t.Warming(), CatchingUp: t.CatchingUp(), NoStripes: t.Cfg.NoStripes}
	now.Machines, now.SizeLimitBytes = t.Tree.Machines(), t.Cfg.VolumeSizeLimitBytes
	now.Flag, now.Wide = t.ErasurePolicy()
	now.Blind = now.Warming || now.CatchingUp || c.recovery.Waits()
	// A server that is down keeps its last description. The masters soon remove the record of a server that holds nothing, but that
	// server still counts for the choice of a scheme.
	all := map[state.ServerID]*place.Server{}
	for s := range view.Servers() {
		if node.HasReported(s) || node.IsGivenUp(s) && view.ColumnCountOn(s.ID) > 0 {
			all[s.ID] = &place.Server{Name: s.ID, DataCenter: s.DataCenter, Rack: s.Rack, Machine: s.Machine, Codes: true, FreeSlots: 1, Free: t.FreeOf(nil)}
		}
	}
	for _, s := range c.agenda.last.Servers {
		if s.Presence != place.Gone {
			all[s.Name] = new(*s)
		}
	}
	for name, s := range all {
		s.Presence, s.Address, s.Up, s.Draining, s.Paused = place.Away, t.LastAddressOf(name), t.Tree.Serves(string(name)), false, false
		s.Replaced = t.AddressOf(name) == state.Nowhere
		s.Loss = t.LossOf(name)
		if absence, ok := t.Tree.AbsenceOf(string(name)); s.Loss != node.NotLost || ok && !absence.Since.After(now.Overdue) {
			s.Presence = place.Gone
		}
	}
	taken := map[string]bool{} // addresses
	t.Tree.WalkServers(func(s topology.ServerStatus) {
		if !s.Heard {
			return
		}
		at := &place.Server{Name: state.ServerID(s.Name), Address: s.URL, DataCenter: s.DataCenter, Rack: s.Rack, Presence: place.Ready, Up: true,
			Codes: s.Codes, Columns: s.Columns, Machine: s.Machine, Slots: s.Max, FreeSlots: s.Free, Free: t.FreeOf(s.Disks), Disks: s.Disks,
			Suspect: c.Openings.avoids(state.ServerID(s.Name))}
		taken[s.URL], all[at.Name] = true, at
		c.inventory.describe(at)
		now.Missing += min(len(topology.BrokenDisks(s.Disks)), 1)
		if _, known := c.joined[at.Name]; !known && s.Machine != "" {
			c.joined[at.Name] = now.Now
		}
	})
	for name, s := range all {
		// The record of a replaced server may be gone before any round has seen its loss. Its successor counts in its place.
		record, recorded := view.Server(name)
		if s.Presence < place.Unknown && (recorded && node.IsRetired(view, record) || !recorded && taken[c.agenda.last.Server(name).Address]) {
			delete(all, name)
		}
	}
	for name, at := range c.joined {
		if all[name] == nil {
			delete(c.joined, name)
		}
		now.Growing = now.Growing || now.Now.Sub(at) < growthPulses*t.Cfg.Pulse
	}
	for _, name := range slices.Concat(view.Draining(), c.Drains.recording) {
		if s := all[name]; s != nil {
			s.Draining, s.Paused = true, c.Drains.paused[name]
		}
	}
	now.Missing += t.Tree.CountAbsent()
	now.Depleted = now.Missing > 0 || c.disksMissing()
	now.SetServers(all)
	return now
}

// gather returns the facts of a unit. It needs c.mu.
func (c *Controller) gather(servers *plan.Cluster, id blob.VolumeID) *plan.Facts {
	t, f := c.term, &plan.Facts{Cluster: servers, ID: id, NewCode: c.term.Random() | 3}
	f.Turn, f.MayExpand = len(c.turns) < servers.Turns, len(c.expanded) < servers.MostExpanded()
	f.Alone, f.Others = len(c.expanded) == len(c.stranded), t.Ledger.Beside(id)
	f.Impatient = !c.crampedSince.IsZero() && servers.Now.Sub(c.crampedSince) >= patiencePulses*t.Cfg.Pulse
	if u := c.units[volumeKey(id)]; u != nil {
		f.Memory = u.memory
	}
	// The topology tells members from orphans by the record. So both must be read with the same record, or a copy could be missed.
	f.Volume, _ = t.Machine.Volume(id)
	t.Records.Sync(id)
	c.gatherPieces(f)
	f.Orphans = slices.DeleteFunc(t.Tree.Strays(id), func(o topology.Stray) bool { return f.Server(state.ServerID(o.At.Name)).Presence < place.Unknown })
	f.Formers = t.Tree.ColumnHolders(id)
	f.LackingSince, _ = t.Records.LackingSince(id)
	if v, known := t.Machine.Volume(id); v != f.Volume {
		return c.gather(servers, id)
	} else if known {
		f.Older, f.Deserted = t.Tree.TroubleOf(id) == topology.Older, t.Deserted(v)
	} else {
		f.Removed = t.Machine.View().Removed(id)
	}
	return f
}

// gatherPieces replaces the reports of the members and the listed shards in the facts.
func (c *Controller) gatherPieces(f *plan.Facts) {
	if f.Members, f.Shards = f.Members[:0], f.Shards[:0]; f.Volume != nil {
		f.Members = slices.Grow(f.Members, len(f.Volume.Members))
		for _, name := range f.Volume.Members {
			f.Members = append(f.Members, plan.Member{Name: name})
		}
		c.term.Tree.Reports(f.ID, func(server string, info wire.VolumeInfo) {
			if i := slices.Index(f.Volume.Members, state.ServerID(server)); i >= 0 {
				f.Members[i].VolumeInfo, f.Members[i].Reported = info, true
			}
		})
	}
	f.Shards = slices.Grow(f.Shards, len(f.Volume.Coding().Code.Holders))
	for _, s := range c.inventory.of(f.ID) {
		if at := f.Server(s.On); at.Presence >= place.Unknown && at.Codes {
			f.Shards = append(f.Shards, s)
		}
	}
}

// everything yields the pieces of all volumes in use, without c.mu. The facts are valid only until the next volume. To gather them mostly
// means to wait for memory, so another goroutine works ahead.
func (c *Controller) everything(servers *plan.Cluster) iter.Seq[*plan.Facts] {
	return func(yield func(*plan.Facts) bool) {
		const batch, ahead = 64, 2
		volumes, gathered := slices.Collect(c.term.Machine.View().Volumes()), make(chan []plan.Facts, ahead)
		go func() {
			defer close(gathered)
			ring := make([]plan.Facts, min(len(volumes), (ahead+2)*batch)) // one more batch is being filled, and one is being read
			for i, v := range volumes {
				at := i % len(ring)
				ring[at].Cluster, ring[at].ID, ring[at].Volume = servers, v.ID, v
				if c.gatherPieces(&ring[at]); (i+1)%batch == 0 || i+1 == len(volumes) {
					gathered <- ring[at-at%batch : at+1]
				}
			}
		}()
		more := true
		for some := range gathered {
			for i := 0; i < len(some) && more; i++ {
				more = !node.Served(some[i].Volume) || yield(&some[i])
			}
		}
	}
}

// inspect is gather for a caller without c.mu.
func (c *Controller) inspect(servers *plan.Cluster, id blob.VolumeID) *plan.Facts {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.gather(servers, id)
}

// forRehearsal is inspect without the claims of running jobs, because a rehearsal places their pieces itself.
func (c *Controller) forRehearsal(servers *plan.Cluster, id blob.VolumeID) (f *plan.Facts, served bool) {
	f = c.inspect(servers, id)
	f.Others = space.Others{}
	return f, f.Volume != nil && node.Served(f.Volume)
}

// look is survey for a caller without c.mu.
func (c *Controller) look() *plan.Cluster {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.survey()
}
