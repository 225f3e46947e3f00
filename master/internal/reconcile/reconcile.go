package reconcile

import (
	"sync"

	"weed/master/internal/cleanup"
	"weed/master/internal/recovery"
	"weed/master/internal/redundancy"
	"weed/master/internal/term"
)

// Controller decides what becomes of copies that the records do not name.
type Controller struct {
	term     *term.Term
	recovery *recovery.Controller
	cleanup  *cleanup.Controller
	runner   *redundancy.Controller

	Lengths  Lengths
	unknown  unknown
	settling sync.Mutex // held during decisions on orphan replicas
	noting   sync.Mutex // held while reported states go into the records
}

// New returns the controller of a term.
func New(t *term.Term, recovery *recovery.Controller, cleanup *cleanup.Controller, runner *redundancy.Controller, extents *Extents) *Controller {
	return &Controller{term: t, recovery: recovery, cleanup: cleanup, runner: runner, unknown: newUnknown(),
		Lengths: Lengths{term: t, extents: extents, due: make(chan struct{}, 1)}}
}

// Start settles half-created volumes and orphan replicas until the term ends. The topology must be filled.
func (rc *Controller) Start() {
	t := rc.term
	rc.Lengths.start()
	t.Jobs.Start(func() { t.EveryPulse(rc.unknown.due, rc.learnConfigurations) })
	t.Jobs.Start(func() {
		t.EveryPulse(t.SettlingDue, func() {
			rc.cleanup.SettleOrphans()
			rc.SettleStrays()
		})
	})
}
