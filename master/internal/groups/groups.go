package groups

import (
	"sync"

	"weed/internal/blob"
	"weed/master/internal/term"
	"weed/master/state"
)

// Controller proposes through Raft the changes of members that volume servers request.
type Controller struct {
	term  *term.Term
	swaps swaps

	mu     sync.Mutex
	vetoed map[blob.VolumeID]state.ServerID
}

// New returns the controller of a term.
func New(t *term.Term) *Controller {
	return &Controller{term: t, swaps: swaps{due: make(chan struct{}, 1)}, vetoed: map[blob.VolumeID]state.ServerID{}}
}

// Start proposes changes until the term ends.
func (g *Controller) Start() { g.term.Jobs.Start(g.carryOutSwaps) }
