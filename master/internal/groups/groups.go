package groups

import (
	"iter"
	"sync"

	"weed/internal/blob"
	"weed/master/internal/term"
	"weed/master/state"
)

// Controller proposes through Raft the changes of members that volume servers request.
type Controller struct {
	term    *term.Term
	swaps   swaps
	changed func(iter.Seq[blob.VolumeID]) // see Start

	mu     sync.Mutex
	vetoed map[blob.VolumeID]state.ServerID
}

// New returns the controller of a term.
func New(t *term.Term) *Controller {
	return &Controller{term: t, swaps: swaps{due: make(chan struct{}, 1)}, vetoed: map[blob.VolumeID]state.ServerID{}}
}

// Start proposes changes until the term ends. It calls changed with the volumes of each proposal.
func (g *Controller) Start(changed func(iter.Seq[blob.VolumeID])) {
	g.changed = changed
	g.term.Jobs.Start(g.carryOutSwaps)
}
