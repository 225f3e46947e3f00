package health

import (
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/recovery"
	"weed/master/internal/term"
	"weed/master/state"
)

// A Coder knows which erasure-coded volumes lack shards.
type Coder interface {
	// Degraded returns these volumes in order.
	Degraded() []blob.VolumeID
	// Diagnose says what is the matter with the shards of a volume.
	Diagnose(blob.VolumeID) wire.Diagnosis
}

// Orphans knows what orphan replicas hold.
type Orphans interface {
	// Lacking returns the volumes that lack records which an orphan replica has.
	Lacking() []blob.VolumeID
	// Ahead returns the servers with such orphan replicas of a volume, in order.
	Ahead(blob.VolumeID) []state.ServerID
	// VerdictOf returns what the orphan replica on a server holds, "" if that is not known.
	VerdictOf(blob.VolumeID, state.ServerID) wire.OrphanVerdict
}

// Controller explains why volumes are degraded.
type Controller struct {
	term       *term.Term
	recovery   *recovery.Controller
	coder      Coder
	orphans    Orphans
	complaints complaints
	Growth     Growth
}

// New returns the controller of a term.
func New(t *term.Term, recovery *recovery.Controller, coder Coder, orphans Orphans) *Controller {
	return &Controller{term: t, recovery: recovery, coder: coder, orphans: orphans}
}

// Start checks the volumes and the disks once per heartbeat interval, until the term ends.
func (h *Controller) Start() { h.term.Jobs.Start(func() { h.term.EveryPulse(nil, h.look) }) }

func (h *Controller) look() {
	h.noteTroubles()
	if !h.term.Warming() {
		h.Growth.sample(h.term.Now(), h.term.Tree.WalkServers)
	}
}
