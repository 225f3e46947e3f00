// Package vacuum chooses the volumes that are compacted for their garbage. It skips a volume while a copy is missing.
package vacuum

import (
	"weed/internal/blob"
	"weed/master/internal/redundancy"
	"weed/master/internal/term"
)

// Controller asks the runner for vacuums.
type Controller struct {
	term   *term.Term
	runner *redundancy.Controller
}

// New returns the controller of a term.
func New(t *term.Term, runner *redundancy.Controller) *Controller {
	return &Controller{term: t, runner: runner}
}

// Start runs the automatic vacuums until the term ends.
func (vc *Controller) Start() {
	a := &automatic{Controller: vc, working: map[disk]bool{}, refused: map[blob.VolumeID]refusal{}}
	vc.term.Jobs.Start(func() { vc.term.EveryPulse(vc.term.VacuumsDue, a.round) })
}
