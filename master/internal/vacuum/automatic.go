package vacuum

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/master/internal/async"
	"weed/master/internal/compaction"
	"weed/master/internal/node"
	"weed/master/internal/redundancy"
	"weed/master/state"
	"weed/topology"
)

// automatic runs the vacuums that nobody has asked for. Its rounds wait for no vacuum, so one slow disk holds up no other disk.
type automatic struct {
	*Controller
	// Only the rounds use these.
	inflows  map[string]inflow
	declines map[blob.VolumeID]decline

	mu      sync.Mutex
	working map[disk]bool
	refused map[blob.VolumeID]refusal
}

// A refusal keeps a volume from being tried again for a time.
type refusal struct {
	reason string
	until  time.Time
	// A volume that begins to lag is tried again at once. So is a volume whose damage no blob needs any more: that damage may have been the obstacle.
	lags, deadDamage bool
}

func (a *automatic) round() {
	t := a.term
	servers := a.survey()
	if t.Warming() {
		return
	}
	a.mu.Lock()
	working := maps.Clone(a.working) // before the reports, which so show the vacuums of all other disks
	a.mu.Unlock()
	able, plain := a.candidates(servers)
	able, held := a.withoutHeld(able, servers)
	a.declines = markDying(able, a.declines, t.Now(), t.Cfg.Pulse)
	choice := choose(servers, able, t.Cfg.GarbageThreshold, t.Cfg.LateVacuums)
	choice.Held = held
	for i := range able {
		if c := &able[i]; !c.Coded { // the planner vacuums the others
			c.Class = classFor(c, servers).String()
			plain = append(plain, c.Volume)
		}
	}
	urgent := a.urgent(plain)
	for i := range able {
		if c := &able[i]; urgent[c.ID] || choice.Chosen[c.ID] { // the planner and status know only the choice
			choice.Chosen[c.ID], choice.Retried[c.ID] = true, c.retried
		}
	}
	a.runner.Freeing.NoteVacuums(choice)
	queues := a.queue(plain, urgent, func(at *compaction.Volume) error {
		if choice.Due(at.ID, at.Primary, at.Share(), t.Cfg.GarbageThreshold) || at.Short && at.Share() >= t.Cfg.GarbageThreshold {
			return nil
		}
		return redundancy.ErrLater
	}, a.refuse)
	for _, here := range slices.SortedFunc(maps.Keys(queues), disk.compare) {
		queue := queues[here]
		if slices.ContainsFunc(queue, func(at compaction.Volume) bool { return urgent[at.ID] }) {
			sortBySize(queue)
		}
		if !working[here] {
			a.setWorking(here, true)
			t.Jobs.Start(func() { a.work(here, queue) })
		}
	}
}

// survey returns the servers that are up.
func (a *automatic) survey() map[string]server {
	t, freeing := a.term, a.runner.Freeing.Vacuums().Freeing
	servers, inflows := map[string]server{}, map[string]inflow{}
	t.Tree.WalkServers(func(s topology.ServerStatus) {
		in := a.inflows[s.Name].next(t.Tree.Appended(s.Name), t.Now(), t.Cfg.Pulse, freeing[s.Name])
		at := server{Free: t.FreeOf(s.Disks)}
		// Writers that find no space append nothing, but they still wait.
		at.written = t.Now().Before(in.until) || freeing[s.Name] && at.Spare < at.least()
		for i := range s.Disks {
			at.diskBytes = max(at.diskBytes, int64(s.Disks[i].TotalBytes))
		}
		servers[s.Name], inflows[s.Name] = at, in
	})
	a.inflows = inflows
	return servers
}

// candidates returns the volumes that may need a vacuum. The plain volumes that lack a copy are returned apart, because no server can count on them.
func (a *automatic) candidates(servers map[string]server) (able []candidate, lacking []compaction.Volume) {
	t := a.term
	ids := t.Tree.Wasteful()
	for name, s := range servers {
		if s.isPressed() {
			ids = append(ids, t.Tree.WithGarbageOn(name)...)
		}
	}
	slices.Sort(ids)
	all, now := a.garbage(t.Among(slices.Compact(ids)), 0), t.Now()
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.refused, func(_ blob.VolumeID, r refusal) bool { return now.Sub(r.until) > VacuumRetry })
	for _, at := range all {
		c := candidate{Volume: at, holders: at.Servers(), gain: int64(at.DeletedBytes)}
		switch r := a.refused[at.ID]; {
		case at.Coded:
			v, _ := t.Machine.Volume(at.ID)
			code := v.Coding().Code
			c.holders, c.gain = nil, c.gain/int64(max(code.Scheme.Data, 1))
			for _, holder := range code.Holders {
				c.holders = append(c.holders, string(holder))
			}
			able = append(able, c)
		case r.until.After(now) && (!at.Lags || r.lags) && (r.deadDamage || !a.hasDeadDamage(&at)):
		case at.Short || !at.Complete:
			lacking = append(lacking, at)
		default:
			c.retried = r.reason != ""
			able = append(able, c)
		}
	}
	return able, lacking
}

// classFor raises a vacuum above upkeep before the space ends, because an eighth of a busy disk can't keep up with its writers.
func classFor(c *candidate, servers map[string]server) (class iosched.Class) {
	for _, name := range c.holders {
		if s := servers[name]; s.isPressed() && s.Tight() {
			return iosched.Urgent
		} else if s.isPressed() {
			class = iosched.Repair
		}
	}
	return class
}

func (a *automatic) setWorking(here disk, on bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.working[here] = true; !on {
		delete(a.working, here)
	}
}

// work vacuums the volumes of a disk until the choice is a heartbeat interval old.
func (a *automatic) work(here disk, queue []compaction.Volume) {
	t, began, advanced := a.term, a.term.Now(), false
	for _, at := range queue {
		if a.unfreedOf(&at).Bytes > 0 && !a.repairs(&at) { // the vacuum before may have shown that
			continue
		}
		if err := a.runner.Vacuum(at); err != nil {
			a.refuse(at, err)
		} else if advanced = true; t.Now().Sub(began) >= t.Cfg.Pulse {
			break
		}
	}
	if a.setWorking(here, false); advanced {
		async.Kick(t.VacuumsDue)
	}
}

// refuse notes why a volume was not vacuumed, and when it is tried again.
func (a *automatic) refuse(at compaction.Volume, err error) {
	if _, exists := a.term.VolumeOrColumn(at.ID); !exists || errors.Is(err, redundancy.ErrLater) {
		return
	}
	reason, retry := err.Error(), VacuumRetry
	switch noSpace := new(compaction.NoSpaceError); {
	case errors.As(err, &noSpace):
		reason, retry = noSpace.Place(), followRetry // the figures change all the time
	case at.Short && errors.Is(err, node.ErrBusy):
		retry = 0 // the copy may turn out to be starved in the next interval
	case at.Lags, at.Short, errors.Is(err, compaction.ErrAway), errors.Is(err, node.ErrBusy): // a full disk must not wait long after the copy is back
		retry = followRetry
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.refused[at.ID].reason != reason && a.term.Ctx.Err() == nil {
		a.term.Log.Warn("a volume can't be vacuumed", "volume", uint32(at.ID), "server", a.term.AddressOf(state.ServerID(at.Server)), "err", err)
	}
	a.refused[at.ID] = refusal{reason, a.term.Now().Add(retry), at.Lags, a.refused[at.ID].deadDamage || a.hasDeadDamage(&at)}
}
