package erasure

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/recovery"
	"weed/master/internal/repair"
	"weed/master/internal/term"
	"weed/master/internal/vacuum"
	"weed/master/state"
)

const (
	// fewestTurns and disksPerExpanded bound the space that volumes take while they are compacted or encoded: see mostTurns.
	fewestTurns      = 2
	disksPerExpanded = 4
	maxRunning       = 64 // steps of all kinds, or one for each disk if that is more
	// sweepVolumes is how many volumes without news are examined in each heartbeat interval. That finds those that have become full,
	// quiet or wasteful.
	sweepVolumes = 4096
	// maxWaiting bounds the volumes that are examined in each round although they only wait. The sweep finds the others.
	maxWaiting = 256
	// growthPulses is for how many heartbeat intervals no scheme is chosen, and no shard is rebuilt or moved, after a new disk has joined. The disks of a machine start
	// together, but report one by one, and a volume would keep the weaker scheme that fits the first of them.
	growthPulses = 2
)

// Controller encodes, repairs, vacuums and decodes volumes.
type Controller struct {
	Freeing      Freeing
	term         *term.Term
	recovery     *recovery.Controller
	repair       *repair.Controller
	vacuum       *vacuum.Controller
	inventory    *inventory
	disksMissing func() bool   // see New
	due          chan struct{} // a send asks for a round at once

	newsMu sync.Mutex // heartbeats must not wait for a round
	news   map[blob.VolumeID]struct{}

	mu       sync.Mutex
	last     *cluster    // of the last round
	view     *state.View // of the last round; nil before the first
	cursor   blob.VolumeID
	volumes  map[blob.VolumeID]*work // those that are not at rest
	backlog  map[blob.VolumeID]backlog
	running  int                          // steps
	turns    map[blob.VolumeID]struct{}   // volumes that are being compacted, or have a draft
	expanded map[blob.VolumeID]struct{}   // volumes that have had shards, and have plain copies again
	unfit    map[string]time.Time         // reasons that were logged, and when they were last met
	joined   map[state.ServerID]time.Time // when servers that name a machine were first seen
	// freed says that a turn or some space has become free since the last round.
	freed bool
	// crampedSince is zero unless volumes wait for space, and no encoding runs.
	crampedSince time.Time
	balancer     balancer
}

// work is what the controller keeps for a volume that is not at rest.
type work struct {
	memory  memory
	outlook outlook // of the last decision, without steps
	doing   string  // the step in progress, "" for none
	bytes   int64   // that this step has worked through
	failure string  // of the last step that has failed
	rests   map[attempt]rest
}

// rest is the pause of a step that has failed.
type rest struct {
	pause    time.Duration
	until    time.Time
	failures int // in a row
}

// New returns the controller of a term. disksMissing reports whether a machine has a disk on which no volume server can run.
func New(t *term.Term, rc *recovery.Controller, rp *repair.Controller, vc *vacuum.Controller, disksMissing func() bool) *Controller {
	c := &Controller{term: t, recovery: rc, repair: rp, vacuum: vc, disksMissing: disksMissing, due: make(chan struct{}, 1), news: map[blob.VolumeID]struct{}{},
		last: &cluster{}, volumes: map[blob.VolumeID]*work{}, turns: map[blob.VolumeID]struct{}{}, expanded: map[blob.VolumeID]struct{}{},
		backlog: map[blob.VolumeID]backlog{}, unfit: map[string]time.Time{}, joined: map[state.ServerID]time.Time{}}
	for s := range t.Machine.View().Servers() {
		if s.Machine != "" {
			c.joined[s.ID] = time.Time{} // before this term
		}
	}
	c.Freeing.now, c.balancer = t.Now, balancer{c: c, moving: map[blob.VolumeID]struct{}{}}
	c.inventory = newInventory(t, func(ids []blob.VolumeID) { c.touch(ids...) })
	return c
}

// Start takes steps until the term ends.
func (c *Controller) Start() { c.term.Jobs.Start(func() { c.term.EveryPulseOr(c.due, c.round) }) }

// NoteHeartbeat takes in a heartbeat that the topology has accepted.
func (c *Controller) NoteHeartbeat(hb *wire.Heartbeat) {
	if hb.Leaving || hb.Shards == 0 {
		return
	}
	c.inventory.hear(state.ServerID(hb.URL), hb.Shards)
	var ids []blob.VolumeID
	policy, _ := c.term.ErasurePolicy()
	// On a disk that is nearly full, an encoding can't wait for the sweep.
	hurries := policy.Encodes() && c.term.FreeOf(hb.Disks).Tight()
	stopped := false
	for i := range hb.Volumes {
		info := &hb.Volumes[i]
		if v, ok := c.term.Machine.Volume(blob.VolumeID(info.ID)); ok && (v.Erasure != nil || info.Code != 0 || hurries) {
			ids, stopped = append(ids, v.ID), stopped || hurries && info.ReadOnly && info.Code == 0
		}
	}
	if stopped {
		c.Freeing.unjudged.Store(true)
	}
	if len(ids) > 0 {
		c.touch(ids...)
	}
}

// touch asks for a round that examines some volumes.
func (c *Controller) touch(ids ...blob.VolumeID) {
	c.newsMu.Lock()
	for _, id := range ids {
		c.news[id] = struct{}{}
	}
	c.newsMu.Unlock()
	async.Kick(c.due)
}

// blind reports whether the leader may not know all copies and shards yet.
func (c *Controller) blind() bool {
	return c.term.Warming() || c.term.CatchingUp() || c.recovery.Waits()
}

// round decides on the volumes that need attention, and starts their next steps. The volumes with the least margin come first.
func (c *Controller) round(pulse bool) {
	t := c.term
	defer c.noteJudged()
	if policy, _ := t.ErasurePolicy(); c.blind() || !policy.Encodes() && !t.Machine.HasErasure() && c.inventory.isEmpty() && c.isIdle() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	servers := c.survey()
	type candidate struct {
		id           blob.VolumeID
		margin, rank int
		gain         uint64
	}
	var candidates []candidate
	waiting := 0
	for _, id := range c.examinees(servers, pulse) {
		if w := c.volumes[id]; w != nil && w.doing != "" {
			continue
		}
		f := c.gather(servers, id)
		o := decide(f)
		c.noteBacklog(f, &o)
		if len(o.steps) > 0 {
			// Volumes that are under way come before new volumes, so that few volumes are half done.
			one := candidate{id: id, margin: o.margin, rank: firstIf(f.volume.Coding().Sealed, false)}
			if o.missing == 0 {
				one.margin = math.MaxInt
			}
			if f.tight { // the volume that frees the most space comes first
				one.gain = f.gainBytes()
			}
			candidates = append(candidates, one)
		}
		if o.waits != "" || len(o.steps) > 0 {
			waiting++
		}
		c.keep(f, &o, waiting <= maxWaiting)
	}
	slices.SortStableFunc(candidates, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.margin, b.margin), cmp.Compare(a.rank, b.rank), cmp.Compare(b.gain, a.gain))
	})
	for _, one := range candidates[:min(len(candidates), maxWaiting)] {
		if c.running < max(maxRunning, servers.disks) {
			c.advance(c.gather(servers, one.id)) // the steps before may have taken the last turn, or the space
		}
	}
	c.noteSpace(servers)
	c.balancer.plan(servers)
}

// noteJudged ends a round. Heartbeats that have come meanwhile need the next round.
func (c *Controller) noteJudged() {
	if len(c.due) == 0 {
		c.Freeing.unjudged.Store(false)
	}
}

func (c *Controller) isIdle() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.volumes)+len(c.backlog) == 0
}

// examinees returns the volumes to decide on, in order.
func (c *Controller) examinees(servers *cluster, pulse bool) []blob.VolumeID {
	c.newsMu.Lock()
	ids := c.news
	c.news = map[blob.VolumeID]struct{}{}
	c.newsMu.Unlock()
	add := func(v *state.Volume) bool {
		ids[v.ID] = struct{}{}
		return true
	}
	// A full store has many volumes that only wait, and each heartbeat causes a round.
	freed := c.freed
	c.freed = false
	for id, w := range c.volumes {
		if waits := w.outlook.queued || w.outlook.unfit || w.outlook.noSpace; pulse || freed || !waits || w.outlook.missing > 0 {
			ids[id] = struct{}{}
		}
	}
	view := c.term.Machine.View()
	if c.view == nil {
		view.Erasures()(add)
	} else {
		for before, after := range view.ChangesSince(c.view) {
			if v := cmp.Or(after, before); c.concerns(v) {
				add(v)
			}
		}
	}
	for _, s := range servers.servers {
		// A list is unknown for a moment after each change. The inventory says which volumes have changed.
		if was := c.last.server(s.name); min(was.presence, unknown) != min(s.presence, unknown) || was.draining != s.draining {
			view.ShardsOn(s.name)(add)
			for _, listed := range c.inventory.on(s.name) {
				ids[blob.VolumeID(listed.ID)] = struct{}{}
			}
		}
	}
	c.view, c.last = view, servers
	if pulse {
		left, from := sweepVolumes, c.cursor
		c.cursor = 0
		for v := range view.VolumesFrom(from) {
			if left--; left < 0 {
				c.cursor = v.ID
				break
			}
			if policy, _ := servers.policyOf(v); policy.Encodes() || c.concerns(v) {
				add(v)
			}
		}
	}
	return slices.Sorted(maps.Keys(ids))
}

// noteFreed asks for a round that also examines the volumes that only wait. It needs c.mu.
func (c *Controller) noteFreed() {
	c.freed = true
	async.Kick(c.due)
}

// concerns reports whether erasure coding has anything of a volume. It needs c.mu.
func (c *Controller) concerns(v *state.Volume) bool {
	_, waits := c.backlog[v.ID]
	return waits || v.Erasure != nil || len(c.inventory.of(v.ID)) > 0
}

// keep notes the outlook of a volume, and forgets a volume that is at rest. A volume that only waits is kept if there is room.
func (c *Controller) keep(f *facts, o *outlook, free bool) {
	record := f.volume.Coding()
	policy := f.flag
	if f.volume != nil {
		policy, _ = f.policyOf(f.volume)
	}
	plain := f.first(func(m *member) bool { return m.reported && m.Code == 0 }) != nil
	if record.Code.Scheme.Data != 0 && plain && policy.Mode != state.Copies {
		c.expanded[f.id] = struct{}{}
	} else if _, was := c.expanded[f.id]; was {
		delete(c.expanded, f.id)
		c.noteFreed()
	}
	if o.unfit {
		if len(c.unfit) > maxWaiting {
			clear(c.unfit)
		}
		if f.now.Sub(c.unfit[o.waits]) > time.Hour {
			c.term.Log.Warn("volumes are not erasure-coded as their policy asks", "first", uint32(f.id), "policy", policy.String(), "reason", o.waits)
		}
		c.unfit[o.waits] = f.now
	}
	unlisted := slices.ContainsFunc(f.shards, func(s shard) bool { return f.server(s.on).presence == unknown }) ||
		slices.ContainsFunc(record.Code.Holders, func(name state.ServerID) bool { return f.server(name).presence == unknown })
	m := &f.memory
	_, expanded := c.expanded[f.id]
	if o.trouble == "" && !unlisted && !expanded && m.draft == nil && m.move == nil && !m.vacuum && (o.waits == "" && len(o.steps) == 0 || !free) {
		delete(c.volumes, f.id)
		return
	}
	w := c.workOf(f.id)
	w.outlook, w.outlook.steps = *o, nil
	if record.Code.ID == 0 { // requests end with their code
		w.memory.vacuum, w.memory.move = false, nil
	}
}

// workOf needs c.mu.
func (c *Controller) workOf(id blob.VolumeID) *work {
	w := c.volumes[id]
	if w == nil {
		w = &work{}
		c.volumes[id] = w
	}
	return w
}

// AdmitVacuum implements vacuum.Coder.
func (c *Controller) AdmitVacuum(id blob.VolumeID) (done func(), err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	v, ok := c.term.Machine.Volume(id)
	if !ok || !v.Coding().Sealed {
		return func() {}, nil
	}
	defer c.touch(id)
	w, coded := c.workOf(id), v.Coding().Code.ID != 0
	f := c.gather(c.survey(), id)
	f.memory.vacuum = true
	if w.doing != "" || w.memory.draft != nil || coded && !slices.ContainsFunc(decide(f).steps, isCompaction) {
		w.memory.vacuum = coded
		return nil, fmt.Errorf("%w, because it is erasure-coded and has to wait: erasure.status shows why", vacuum.ErrLater)
	}
	s := &step{action: compact, turn: true, doing: "vacuuming it"}
	c.begin(f, s)
	return func() { c.end(id, s, errSkipped) }, nil // the vacuum reports its own failure
}

// Degraded implements health.Coder.
func (c *Controller) Degraded() (ids []blob.VolumeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, w := range c.volumes {
		if w.outlook.trouble != "" {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// Diagnose implements health.Coder.
func (c *Controller) Diagnose(id blob.VolumeID) wire.Diagnosis {
	c.mu.Lock()
	defer c.mu.Unlock()
	w := c.volumes[id]
	if w == nil || w.outlook.trouble == "" {
		return wire.Diagnosis{}
	}
	d := wire.Diagnosis{Kind: wire.TroubleShardMissing, Reason: w.outlook.trouble, Servers: w.outlook.missingOn}
	if w.outlook.margin < 0 {
		d.Kind = wire.TroubleTooFewShards
	}
	return d
}
