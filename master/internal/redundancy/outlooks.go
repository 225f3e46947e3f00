package redundancy

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/plan"
	"weed/master/state"
	"weed/topology"
)

// This file reports the outlooks that the rounds have left. It decides nothing.

// maxStuck bounds the volumes that a report names.
const maxStuck = 20

// peek returns a copy of a unit, which is zero for a unit at rest. The caller must not use its rests.
func (c *Controller) peek(k key) unit {
	c.mu.Lock()
	defer c.mu.Unlock()
	return *c.find(k)
}

// eachUnit visits the units that are not at rest, with c.mu held.
func (c *Controller) eachUnit(visit func(*unit)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, u := range c.units {
		visit(u)
	}
}

// Summary sums up the outlooks of all units.
type Summary struct {
	Work      map[wire.WorkKind]wire.Work // without rates. A drain has no bytes here, because the servers report them
	Transfers []Progress                  // by volume
	Degraded  []blob.VolumeID             // volumes that lack shards, or records which an orphan replica has, and sets that lack columns
	Unchecked bool                        // see plan.Outlook
	// DelayedSince is when the last of the copies went missing that wait for the repair delay. It is zero if no copy waits.
	DelayedSince time.Time

	MissingShards int // or damaged; columns count too
	Unreadable    int // volumes that have too few shards for some of their blobs
	Behind        int // volumes that lack records which an orphan replica has
	Unproven      int // orphan replicas that no volume needs, and that only an operator removes
	Decisions     int // how often the rounds have asked the planner

	advancing map[wire.WorkKind]bool
}

// Summary names the first volume that is stuck in each kind of work.
func (c *Controller) Summary() Summary {
	s := Summary{Work: map[wire.WorkKind]wire.Work{}, advancing: map[wire.WorkKind]bool{}}
	kinds := [...]wire.WorkKind{wire.WorkRepair, wire.WorkDrain, wire.WorkEncoding}
	var sums [len(kinds)]struct {
		wire.Work
		advances bool
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	filling, returning := map[string]bool{}, map[string]bool{}
	for _, u := range c.units {
		for _, server := range u.repairTargets() {
			filling[c.term.AddressOf(server)] = true
		}
		if t := &u.memory.Transfer; t.IsOpen() && t.Why == plan.ForReturn {
			returning[c.term.AddressOf(t.To)] = true
		}
		for _, b := range u.outlook.Backlog {
			sum := &sums[slices.Index(kinds[:], b.Kind)]
			if sum.LeftBytes += b.Bytes; b.Stuck == "" {
				sum.advances = true
			} else if sum.StuckVolume == 0 || uint32(u.id) <= sum.StuckVolume {
				sum.StuckVolume, sum.Stuck = uint32(u.id), "some data waits: "+b.Stuck
			}
		}
		if s.count(u); u.memory.Transfer.IsOpen() {
			s.Transfers = append(s.Transfers, c.progressOf(u))
		}
	}
	if s.DelayedSince.IsZero() { // otherwise a healthy disk that catches up after a restart would be named for the bytes of a lost disk
		maps.Copy(filling, returning)
	}
	sums[0].Filling = strings.Join(slices.Sorted(maps.Keys(filling)), " ")
	for i, kind := range kinds {
		s.Work[kind], s.advancing[kind] = sums[i].Work, sums[i].advances
	}
	if why := c.Drains.pauseOf(c.term.Machine.View().Draining()); why != "" {
		s.Work[wire.WorkDrain], s.advancing[wire.WorkDrain] = wire.Work{Stuck: why}, false
	}
	s.Work[wire.WorkBalance], s.Decisions = wire.Work{LeftBytes: c.balancer.leftBytes()}, c.decisions
	slices.SortFunc(s.Transfers, func(a, b Progress) int { return cmp.Compare(a.VolumeID, b.VolumeID) })
	return s
}

// repairTargets returns the servers that are getting a new piece which the unit lacks.
func (u *unit) repairTargets() (servers []state.ServerID) {
	if t := &u.memory.Transfer; t.IsOpen() && t.Repairs() && t.Why != plan.ForReturn {
		servers = append(servers, t.To)
	}
	for _, s := range u.running {
		if u.outlook.Missing > 0 && s.Server != "" && (s.Action == plan.RebuildColumn || s.Order.Step == wire.StepBuild) {
			servers = append(servers, s.Server)
		}
	}
	return servers
}

func (s *Summary) count(u *unit) {
	s.Unchecked = s.Unchecked || u.outlook.Unchecked
	if u.outlook.DelayedSince.After(s.DelayedSince) {
		s.DelayedSince = u.outlook.DelayedSince
	}
	behind := len(u.memory.Notes) > 0 && len(u.with(wire.OrphanAhead)) > 0
	if behind {
		s.Behind++
	}
	if len(u.memory.Notes) > 0 && !u.memory.Transfer.IsOpen() && u.outlook.Left(wire.WorkRepair).Kind == "" {
		s.Unproven += len(u.with(wire.OrphanUnproven))
	}
	if behind || u.outlook.Trouble.Reason != "" {
		s.Degraded = append(s.Degraded, u.id+blob.VolumeID(u.outlook.FirstColumn))
	}
	if u.outlook.Trouble.Reason != "" { // otherwise no member reads from the missing shards
		if s.MissingShards += u.outlook.Missing; u.outlook.Margin < 0 {
			s.Unreadable++
		}
	}
}

// Diagnose says what is the matter with the shards of a volume.
func (c *Controller) Diagnose(id blob.VolumeID) wire.Diagnosis {
	return c.peek(volumeKey(id)).outlook.Trouble
}

// Doing says what is being done about the members of a volume, "" if there is nothing to do.
func (c *Controller) Doing(id blob.VolumeID) string {
	if c.term.Machine.View().IsColumn(id) {
		_, doing := c.Sets.Diagnose(id)
		return doing
	}
	u := c.peek(volumeKey(id))
	_, lacking := c.term.Records.LackingSince(id)
	switch wait := u.outlook.DelayedSince.Add(c.term.Cfg.RepairDelay).Sub(c.term.Now()).Round(time.Second); {
	case u.memory.Transfer.IsOpen():
		return c.progressOf(&u).Doing
	case !lacking:
		return ""
	case u.outlook.RepairStuck != nil:
		return "repair: not possible now: " + u.outlook.RepairStuck.Error()
	case wait <= 0:
		return "repair: waits for its turn"
	case u.outlook.OnFullDisk: // the repair delay would mislead, because free space ends the wait at once
		return "repair: the copy on the full disk catches up when that disk has space; otherwise it is replaced in " + wait.String()
	default:
		return "repair: begins in " + wait.String()
	}
}

// backlog reports the work on some volumes. whyStuck is asked about the volumes that are not being copied, and may return "".
func (c *Controller) backlog(ids []blob.VolumeID, whyStuck func(blob.VolumeID, *unit) string) client.Backlog {
	b := client.Backlog{Left: len(ids), Copying: []client.Copying{}, Stuck: []client.StuckVolume{}}
	var u unit
	for _, id := range ids {
		if u = c.peek(volumeKey(id)); u.memory.Transfer.IsOpen() && !u.memory.Transfer.Removes {
			p := c.progressOf(&u)
			b.Copying = append(b.Copying, client.Copying{VolumeID: uint32(id), From: p.From, To: p.To, Doing: p.Doing, Bytes: p.Bytes, Of: p.Of})
		} else if len(b.Stuck) < maxStuck {
			if reason := whyStuck(id, &u); reason != "" {
				b.Stuck = append(b.Stuck, client.StuckVolume{VolumeID: uint32(id), Reason: reason})
			}
		}
	}
	return b
}

// Changes reports the selected volumes whose placement is being changed.
func (c *Controller) Changes(selects func(*state.Volume) bool) client.Backlog {
	ids := slices.DeleteFunc(c.term.Records.Changing(), func(id blob.VolumeID) bool {
		v, ok := c.term.Machine.Volume(id)
		return !ok || !selects(v)
	})
	return c.backlog(ids, func(_ blob.VolumeID, u *unit) string {
		return cmp.Or(plan.WithRemedy(u.outlook.ChangeStuck), u.failure[plan.OfCopies])
	})
}

// RepairAll ends the repair delay of all pieces that are missing now. It reports the volumes that lack a copy, or have none in sync;
// reasonOf says why a volume can't be read.
func (c *Controller) RepairAll(reasonOf func(*state.Volume) string) client.Backlog {
	t := c.term
	t.AwaitServers()
	c.mu.Lock()
	c.hurry, c.agenda.hurried = t.Now(), true
	c.mu.Unlock()
	c.touch()
	var ids []blob.VolumeID
	for _, one := range t.Tree.Troubled() {
		// This includes volumes with a member that has lost its disk, and is about to be left out.
		if one.Trouble == topology.Incomplete || t.Tree.Unreadable(one.ID) {
			ids = append(ids, one.ID)
		}
	}
	stuckSets, rebuilds := map[blob.VolumeID]string{}, []client.Copying(nil)
	c.eachUnit(func(u *unit) {
		if !u.isSet || u.outlook.Missing == 0 || len(u.outlook.Backlog) == 0 {
			return
		}
		stuckSets[u.id] = u.stuck(wire.WorkRepair, wire.WorkEncoding)
		for _, s := range u.running {
			if s.Action == plan.RebuildColumn && u.rests[s.Attempt()].failures < stuckFailures {
				rebuilds = append(rebuilds, client.Copying{VolumeID: uint32(u.id) + uint32(s.Position), Doing: s.Doing})
			}
		}
	})
	b := c.backlog(append(ids, slices.Sorted(maps.Keys(stuckSets))...), func(id blob.VolumeID, u *unit) string {
		if v, ok := t.Machine.Volume(id); ok && t.Tree.TroubleOf(id) == topology.Away {
			return reasonOf(v)
		}
		return cmp.Or(stuckSets[id], plan.WithRemedy(u.outlook.RepairStuck))
	})
	b.Copying = append(b.Copying, rebuilds...)
	return b
}
