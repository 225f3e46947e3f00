package health

import (
	"weed/master/internal/recovery"
	"weed/master/internal/term"
)

// Controller explains why volumes are degraded.
type Controller struct {
	term       *term.Term
	recovery   *recovery.Controller
	complaints complaints
}

// New returns the controller of a term.
func New(t *term.Term, recovery *recovery.Controller) *Controller {
	return &Controller{term: t, recovery: recovery}
}

// Start checks the volumes once per heartbeat interval, until the term ends.
func (h *Controller) Start() { h.term.Jobs.Start(func() { h.term.EveryPulse(nil, h.noteTroubles) }) }
