// Package vacuum chooses the volumes that are compacted for their garbage. It skips a volume while a copy is missing.
package vacuum

import (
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

// Start vacuums at the configured threshold until the term ends.
func (vc *Controller) Start() { vc.term.Jobs.Start(vc.vacuumByItself) }
