package redundancy

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/master/internal/async"
	"weed/master/internal/groups"
	"weed/master/internal/plan"
	"weed/master/internal/recovery"
	"weed/master/internal/term"
	"weed/master/state"
)

// Controller is the runner of one term.
type Controller struct {
	Freeing  Freeing
	Drains   Drains
	Sets     Sets
	Openings Openings

	term         *term.Term
	recovery     *recovery.Controller
	groups       *groups.Controller
	inventory    *inventory
	disksMissing func() bool // see New
	news         news
	handovers    handovers
	balancer     balancer

	mu      sync.Mutex
	agenda  agenda
	units   map[key]*unit // that are not at rest
	load    plan.Load
	running [plan.Lanes]int                 // steps without a plan.Need
	failed  map[blob.VolumeID]plan.Transfer // the last failed transfer of each volume, until it is reported
	hurry   time.Time                       // what has been missing since before then does not wait for the repair delay

	turns    keys                         // volumes that are being compacted, or have a draft
	expanded keys                         // volumes that have had shards, and have plain copies again
	stranded keys                         // expanded volumes for which no scheme fits, although no encoding runs
	logged   map[string]time.Time         // reasons, and when they were last met
	joined   map[state.ServerID]time.Time // when servers that name a machine were first seen
	// crampedSince is zero unless volumes wait for space, and no encoding runs.
	crampedSince time.Time
	decisions    int
}

// New returns the controller of a term. disksMissing reports whether a machine has a disk on which no volume server can run.
func New(t *term.Term, rc *recovery.Controller, g *groups.Controller, disksMissing func() bool) *Controller {
	c := &Controller{term: t, recovery: rc, groups: g, disksMissing: disksMissing, units: map[key]*unit{},
		failed: map[blob.VolumeID]plan.Transfer{}, turns: keys{}, expanded: keys{}, stranded: keys{},
		logged: map[string]time.Time{}, joined: map[state.ServerID]time.Time{},
		news: news{due: make(chan struct{}, 1), ids: keys{}}, agenda: newAgenda(),
		handovers: handovers{ordered: map[blob.VolumeID]handover{}}}
	for s := range t.Machine.View().Servers() {
		if s.Machine != "" {
			c.joined[s.ID] = time.Time{} // before this term
		}
	}
	c.Freeing.touch = c.touch
	c.Freeing.now, c.Drains.c, c.balancer.c = t.Now, c, c
	c.Drains.share = t.LastDrain.Lead()
	c.Sets = Sets{c: c, opening: keys{}, begun: keys{}, twinned: keys{}}
	c.Openings = Openings{sets: &c.Sets, failures: map[plan.SetWish]*setFailure{}, refusals: map[state.ServerID]rest{}}
	c.Openings.creations.Jobs, c.Openings.refreshes.Jobs, c.Openings.probes.Jobs = &t.Jobs, &t.Jobs, &t.Jobs
	c.inventory = newInventory(t, func(ids []blob.VolumeID) { c.touch(ids...) })
	return c
}

// Start takes steps until the term ends. Rehearsals look at many volumes, so they run beside the rounds.
func (c *Controller) Start() {
	t := c.term
	t.Jobs.Start(func() { t.EveryPulseOr(c.news.due, c.round) })
	t.Jobs.Start(func() { t.EveryPulse(nil, c.Drains.review) })
	t.Jobs.Start(func() { t.EveryPulse(nil, c.balancer.review) })
}

// maxDecisions bounds each half of a round, and so the time for which status waits for the lock. The next round goes on.
const maxDecisions = 512

// round decides on the units for which something has changed. Then it starts the steps that can begin, the most urgent first.
func (c *Controller) round(pulse bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	heard := c.news.take() // before the survey, which so shows all that these news rest on
	servers := c.survey()
	servers.Load = &c.load
	for _, id := range c.examinees(servers, heard, pulse) {
		c.examine(servers, id)
	}
	var ready []*unit
	for id := range c.agenda.ready {
		if u := c.units[id]; c.mayAdvance(servers, u) {
			ready = append(ready, u)
		}
	}
	slices.SortFunc(ready, func(a, b *unit) int { return cmp.Or(a.outlook.Urgency.Compare(b.outlook.Urgency), a.compare(b.key)) })
	left := maxDecisions
	for _, u := range ready {
		if left > 0 && c.mayAdvance(servers, u) { // the steps before may have taken the capacity, or the last turn
			c.advance(servers, u.key)
			left--
		}
	}
	c.noteSpace(servers)
	c.balancer.mark(servers)
	if left == 0 || len(c.agenda.stale) > 0 {
		async.Kick(c.news.due)
	}
	if len(c.news.due) == 0 { // heartbeats that have come meanwhile need the next round
		c.Freeing.unjudged.Store(false)
	}
}
