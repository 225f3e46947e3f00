package health

import (
	"weed/internal/blob"
	"weed/master/internal/recovery"
	"weed/master/internal/term"
)

// A Coder knows which erasure-coded volumes lack shards.
type Coder interface {
	// Degraded returns these volumes in order.
	Degraded() []blob.VolumeID
	// ReasonOf says what is the matter with the shards of a volume, "" if nothing is.
	ReasonOf(blob.VolumeID) string
}

// Controller explains why volumes are degraded.
type Controller struct {
	term       *term.Term
	recovery   *recovery.Controller
	coder      Coder
	complaints complaints
}

// New returns the controller of a term.
func New(t *term.Term, recovery *recovery.Controller, coder Coder) *Controller {
	return &Controller{term: t, recovery: recovery, coder: coder}
}

// Start checks the volumes once per heartbeat interval, until the term ends.
func (h *Controller) Start() { h.term.Jobs.Start(func() { h.term.EveryPulse(nil, h.noteTroubles) }) }
