package recovery

import (
	"weed/master/internal/keylease"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
)

// Controller restricts a term while the records may know less than the volume servers.
type Controller struct {
	term    *term.Term
	keys    *keylease.Lease
	awaited awaited
}

// New returns the controller of a term that begins with a view of the records.
func New(t *term.Term, keys *keylease.Lease, view *state.View) *Controller {
	rc := &Controller{term: t, keys: keys}
	rc.awaited.clears.Jobs = &t.Jobs
	for s := range view.Servers() {
		if !node.HasReported(s) {
			rc.awaited.note(s)
		}
	}
	return rc
}

// Start catches up once per heartbeat interval, until the term ends.
func (rc *Controller) Start() { rc.term.Jobs.Start(func() { rc.term.EveryPulse(nil, rc.catchUp) }) }
