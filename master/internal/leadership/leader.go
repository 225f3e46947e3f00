package leadership

import (
	"slices"

	"weed/internal/wire"
	"weed/master/internal/allocate"
	"weed/master/internal/cleanup"
	"weed/master/internal/groups"
	"weed/master/internal/health"
	"weed/master/internal/keylease"
	"weed/master/internal/reconcile"
	"weed/master/internal/recovery"
	"weed/master/internal/redundancy"
	"weed/master/internal/registry"
	"weed/master/internal/stores"
	"weed/master/internal/submit"
	"weed/master/internal/survive"
	"weed/master/internal/term"
	"weed/master/internal/vacuum"
	"weed/master/state"
)

// A Leader is the controllers of one term.
type Leader struct {
	Term       *term.Term
	Recovery   *recovery.Controller
	Cleanup    *cleanup.Controller
	Groups     *groups.Controller
	Redundancy *redundancy.Controller
	Reconcile  *reconcile.Controller
	Health     *health.Controller
	Allocate   *allocate.Controller
	Vacuum     *vacuum.Controller
	Survive    *survive.Controller
	Registry   *registry.Controller
	Submit     *submit.Controller
	Stores     *stores.Controller
}

// newLeader wires the controllers of a term. Each gets only controllers that were built before it.
func newLeader(t *term.Term, view *state.View, leftovers *submit.Leftovers, book *stores.Book, extents *reconcile.Extents) *Leader {
	keys := keylease.New(t.Ctx, &t.Jobs, t.Machine, t.Store)
	l := &Leader{Term: t, Recovery: recovery.New(t, keys, view), Cleanup: cleanup.New(t), Groups: groups.New(t)}
	l.Redundancy = redundancy.New(t, l.Recovery, l.Groups, l.disksMissing)
	l.Reconcile = reconcile.New(t, l.Recovery, l.Cleanup, l.Redundancy, extents)
	l.Allocate = allocate.New(t, keys, l.Recovery, l.Cleanup)
	l.Vacuum = vacuum.New(t, l.Redundancy)
	l.Survive = survive.New(t, l.Recovery, l.Redundancy)
	l.Health = health.New(t, l.Recovery, l.Redundancy)
	l.Registry = registry.New(t, keys, registry.Listeners{Recovery: l.Recovery, Groups: l.Groups, Redundancy: l.Redundancy, Reconcile: l.Reconcile, Allocate: l.Allocate})
	l.Submit = submit.New(t, l.Allocate, leftovers)
	l.Stores = stores.New(t, book)
	return l
}

// disksMissing reports whether a machine has a disk that is out of service. Such a disk has no volume server that could report it.
func (l *Leader) disksMissing() bool {
	return slices.ContainsFunc(l.Registry.StateDisks.List(l.Term.Now(), l.Term.Cfg.Pulse), func(d wire.ServerDisk) bool { return d.Role == wire.RoleMachine })
}

// start fills the topology from the view, and starts the controllers. It calls enough as soon as assigns can be served.
func (l *Leader) start(view *state.View, enough func()) {
	t := l.Term
	l.Redundancy.NoteRecords()
	t.Records.Fill(view, enough)
	l.Reconcile.Start()
	l.Registry.Start()
	l.Groups.Start()
	l.Redundancy.Start()
	t.Jobs.Start(func() { t.Records.Follow(view, l.Redundancy.NoteRecords) })
	l.Vacuum.Start()
	l.Survive.Start()
	l.Cleanup.Start()
	l.Recovery.Start()
	l.Health.Start()
	l.Stores.Start()
}
