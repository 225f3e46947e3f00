package registry

import (
	"sync"

	"weed/internal/wire"
	"weed/master/internal/allocate"
	"weed/master/internal/groups"
	"weed/master/internal/keylease"
	"weed/master/internal/reconcile"
	"weed/master/internal/recovery"
	"weed/master/internal/redundancy"
	"weed/master/internal/term"
)

// Listeners are the controllers that act on what heartbeats report.
type Listeners struct {
	Recovery   *recovery.Controller
	Groups     *groups.Controller
	Redundancy *redundancy.Controller
	Reconcile  *reconcile.Controller
	Allocate   *allocate.Controller
}

// Controller accepts heartbeats, and knows which servers are up.
type Controller struct {
	term *term.Term
	keys *keylease.Lease
	to   Listeners

	identities  identities
	reportSlots reportSlots
	places      places
	peers       peers
	Fronts      Fronts
	Failures    Failures
	StateDisks  StateDisks
	Metadata    Recent[wire.MetadataCopy]
	Hosts       Recent[wire.HostTrouble]
	Seats       Recent[wire.DiskSeat] // by the address of the disk's volume server
	SeatTurn    SeatTurn

	expiring sync.RWMutex // keeps Down from seeing a silent server before it counts as late
}

// New returns the controller of a term.
func New(t *term.Term, keys *keylease.Lease, to Listeners) *Controller {
	return &Controller{term: t, keys: keys, to: to}
}

// Start looks for servers that are silent or gone, until the term ends.
func (rg *Controller) Start() {
	t := rg.term
	t.Jobs.Start(rg.expireServers)
	t.Jobs.Start(rg.askUnheard)
	rg.callServers()
	t.Jobs.Start(func() { t.EveryPulse(nil, rg.ForgetServers) })
}
