package repair

import (
	"iter"
	"sync/atomic"
	"time"

	"weed/internal/blob"
	"weed/master/internal/groups"
	"weed/master/internal/term"
	"weed/master/state"
)

// Controller creates and moves the copies of volumes.
type Controller struct {
	term      *term.Term
	groups    *groups.Controller
	Copies    Jobs
	Changes   Changes
	Allowance Allowance
	Orphans   Orphans
	starvation
	drains    drains
	spreader  spreader
	racks     rackMover
	handovers handovers
	hurry     atomic.Pointer[time.Time] // copies that have been missing since before then do not wait for the repair delay
	reuse     func(...blob.VolumeID)    // see Start
}

// New returns the controller of a term.
func New(t *term.Term, g *groups.Controller) *Controller {
	rp := &Controller{term: t, groups: g, Copies: newJobs()}
	rp.Copies.steps.Jobs = &t.Jobs
	rp.Changes = Changes{rp: rp, term: t, due: make(chan struct{}, 1)}
	rp.Allowance = Allowance{rp}
	rp.Orphans = Orphans{rp: rp, findings: map[blob.VolumeID]map[state.ServerID]finding{}}
	rp.handovers = handovers{rp: rp, ordered: map[blob.VolumeID]handover{}}
	rp.racks = rackMover{rp: rp, leaving: map[blob.VolumeID]rack{}}
	rp.starvation.rp, rp.spreader.rp = rp, rp
	return rp
}

// Start drives repairs and drains until the term ends. Before a repair it calls reuse, which may find a copy that exists already.
func (rp *Controller) Start(reuse func(...blob.VolumeID)) {
	rp.reuse = reuse
	rp.term.Jobs.Start(func() { rp.term.EveryPulseOr(rp.Copies.Due, rp.advanceJobs) })
	rp.term.Jobs.Start(func() { rp.term.EveryPulse(rp.Changes.due, rp.Changes.advance) })
	rp.term.Jobs.Start(func() { rp.term.EveryPulse(nil, rp.Orphans.sweep) })
}

// Touch says that there is news about some volumes. Their jobs advance at once.
func (rp *Controller) Touch(ids iter.Seq[blob.VolumeID]) {
	rp.Copies.touch(ids)
	rp.Changes.touch(ids)
}

// IsCopying reports whether a copy of the volume is being created.
func (rp *Controller) IsCopying(id blob.VolumeID) bool { return rp.Copies.Of(id) != nil }

// Target returns the server that is becoming a member of a volume, "" if none is. fresh says that its copy was created for this.
func (rp *Controller) Target(id blob.VolumeID) (to state.ServerID, fresh bool) {
	if c := rp.Copies.Of(id); c != nil {
		return c.To, c.isMade()
	}
	return "", false
}

// InProgress returns the progress of all jobs, in the order in which they began.
func (rp *Controller) InProgress() (all []Progress) {
	for _, c := range rp.Copies.All() {
		all = append(all, c.Progress())
	}
	return all
}
