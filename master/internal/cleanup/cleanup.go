package cleanup

import (
	"weed/internal/blob"
	"weed/master/internal/async"
	"weed/master/internal/term"
)

// Controller deletes volumes, and completes or undoes volumes that were left half created.
type Controller struct {
	term      *term.Term
	Claims    Claims
	Gone      Gone
	deletions async.Flights[blob.VolumeID]
}

// New returns the controller of a term.
func New(t *term.Term) *Controller {
	cl := &Controller{term: t}
	cl.deletions.Jobs = &t.Jobs
	return cl
}

// Start resumes deletions and expires volumes, until the term ends.
func (cl *Controller) Start() {
	t := cl.term
	t.Jobs.Start(func() { t.EveryPulse(t.DeletionsDue, cl.finishDeletions) })
	t.Jobs.Start(func() { t.EveryPulse(nil, cl.expireVolumes) })
}
