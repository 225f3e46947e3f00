package health

import (
	"weed/master/internal/recovery"
	"weed/master/internal/redundancy"
	"weed/master/internal/term"
)

// Controller explains why volumes are degraded.
type Controller struct {
	term       *term.Term
	recovery   *recovery.Controller
	runner     *redundancy.Controller
	complaints complaints
	Growth     Growth
}

// New returns the controller of a term.
func New(t *term.Term, recovery *recovery.Controller, runner *redundancy.Controller) *Controller {
	return &Controller{term: t, recovery: recovery, runner: runner}
}

// Start checks the volumes and the disks once per heartbeat interval, until the term ends.
func (h *Controller) Start() { h.term.Jobs.Start(func() { h.term.EveryPulse(nil, h.look) }) }

func (h *Controller) look() {
	h.noteTroubles()
	if !h.term.Warming() {
		h.Growth.sample(h.term.Now(), h.term.Tree.WalkServers, func() map[string]uint64 { return garbageOf(h.term) })
	}
}
