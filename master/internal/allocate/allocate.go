package allocate

import (
	"sync"

	"weed/internal/blob"
	"weed/master/internal/async"
	"weed/master/internal/cleanup"
	"weed/master/internal/keylease"
	"weed/master/internal/recovery"
	"weed/master/internal/term"
)

// Controller hands out fids, and creates volumes when no volume is writable.
type Controller struct {
	term     *term.Term
	keys     *keylease.Lease
	recovery *recovery.Controller
	cleanup  *cleanup.Controller

	cookies   cookies
	suspects  suspectServers
	reaches   reaches
	shunning  sync.Mutex // orders the changes of the two reasons to shun a server
	Growths   async.Flights[growthKey]
	detours   async.Flights[growthKey] // growths that avoid suspect servers; Growths wait for those servers instead
	failed    failedGrowths
	recent    recentGrowths
	welcoming chan struct{} // has a token unless a late disk is getting a volume. That takes time, so others wait through the clock

	assignments assignments
	running     runningGrowths
	reclaiming  chan struct{} // has a token unless a growth is deleting unused volumes
}

// New returns the controller of a term.
func New(t *term.Term, keys *keylease.Lease, recovery *recovery.Controller, cleanup *cleanup.Controller) *Controller {
	al := &Controller{term: t, keys: keys, recovery: recovery, cleanup: cleanup, welcoming: make(chan struct{}, 1)}
	async.Kick(al.welcoming)
	al.assignments = assignments{termStart: t.Started, volumes: map[blob.VolumeID]assignment{}}
	al.reclaiming = make(chan struct{}, 1)
	async.Kick(al.reclaiming)
	al.Growths.Jobs, al.detours.Jobs = &t.Jobs, &t.Jobs
	return al
}
