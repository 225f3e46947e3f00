package leadership

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/wire"
	"weed/master/internal/allocate"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/reconcile"
	"weed/master/internal/shared"
	"weed/master/internal/stores"
	"weed/master/internal/submit"
	"weed/master/internal/term"
)

// Watcher tracks which master leads, and keeps a Leader for as long as this master leads.
type Watcher struct {
	node      *node.Node
	leftovers *submit.Leftovers
	onLead    func(leads bool)
	Stores    *stores.Book
	Extents   *reconcile.Extents
	gateway   *shared.Table[int, string]

	Term       atomic.Pointer[Leader]                // nil while this master does not lead or has not caught up
	Filling    atomic.Pointer[Leader]                // the next Term, once it knows enough volumes to assign
	Allegiance atomic.Pointer[Allegiance]            // nil before Run
	lastFronts atomic.Pointer[[]wire.ServerOverview] // see followFronts
}

// New returns a watcher that calls onLead whenever this master gains or loses leadership.
func New(n *node.Node, leftovers *submit.Leftovers, onLead func(leads bool)) *Watcher {
	return &Watcher{node: n, leftovers: leftovers, onLead: onLead, Stores: stores.NewBook(n), Extents: reconcile.NewExtents(n), gateway: newGateway(n)}
}

// Run follows leadership until ctx ends, and then ends the term.
func (ls *Watcher) Run(ctx context.Context) {
	var watch sync.WaitGroup
	watch.Go(func() { ls.followLeader(ctx) })
	watch.Go(func() { ls.keepClock(ctx) })
	watch.Go(func() { ls.followClock(ctx) })
	watch.Go(func() { ls.awaitMove(ctx) })
	jobs := async.Jobs{Clock: ls.node.Clock}
	jobs.Start(func() { ls.leftovers.DeleteLeftovers(ctx) })
	jobs.Start(func() { ls.followFronts(ctx) })
	jobs.Start(func() { ls.node.Shared.Keep(ctx, ls.node.Cfg.Pulse) })
	jobs.Start(func() { ls.node.KnownSets.Follow(ctx) })
	ls.followLeadership(ctx)
	watch.Wait()
	jobs.Close()
	ls.node.Shared.Save()
}

// open begins the term with Raft's number.
func (ls *Watcher) open(ctx context.Context, number uint64) *Leader {
	ls.node.Clocks.Begin(ls.node.Now())
	view := ls.node.Machine.View()
	t := term.Begin(ctx, ls.node, number, view, allocate.RenderTarget)
	l := newLeader(t, view, ls.leftovers, ls.Stores, ls.Extents)
	if last := ls.lastFronts.Load(); last != nil {
		l.Registry.Fronts.Inherit(*last, t.Started)
	} else if address, _ := ls.gateway.Get(0); address != "" {
		l.Registry.Fronts.Inherit([]wire.ServerOverview{{Role: wire.RoleLastGateway, Address: address}}, t.Started)
	}
	// The controllers run the rounds of the other tables, because they wait for some of those rounds.
	for _, round := range []shared.Round{t.Backups.Lead(), t.Restore.Lead(), t.Owners.Lead(), t.KnownSets.Lead(), ls.gateway.Lead()} {
		t.Jobs.Start(func() {
			round(t.Ctx)
			t.EveryPulse(nil, func() { round(t.Ctx) })
		})
	}
	l.start(view, func() { ls.Filling.Store(l) })
	t.Filling.Store(false)
	ls.Term.Store(l)
	ls.Filling.Store(nil)
	return l
}

// Latest returns this master's Leader, or nil. The Leader may have lost its lease, so use it for reading, not for decisions.
func (ls *Watcher) Latest() *Leader { return ls.Term.Load() }

// Beginning is like Leading, but returns a leader that is still filling its topology. That leader may only assign.
func (ls *Watcher) Beginning() *Leader { return ls.inForce(ls.Filling.Load()) }

// followLeadership opens a term when this master leads and has caught up, and closes the term when leadership is
// lost. It returns when ctx ends.
func (ls *Watcher) followLeadership(ctx context.Context) {
	var current *Leader
	stop := func() {
		if current != nil {
			ls.Term.Store(nil)
			ls.onLead(false) // first, because Close waits for the disk
			current.Term.Close()
			current = nil
			ls.node.Log.Info("this master is no longer the leader")
		}
	}
	defer stop()
	retry := time.NewTimer(0)
	defer retry.Stop()
	for {
		changes := ls.node.Store.LeaderChanges()
		if current != nil && !current.Term.Lease.Lasts() {
			stop()
		}
		if current == nil && ls.node.Store.IsLeader() {
			number := ls.node.Store.Term()
			err := ls.node.Store.Ready(ctx)
			if err == nil {
				err = ls.node.Lineage.NameCluster(ctx)
			}
			if err == nil {
				err = ls.node.Lineage.InheritWanted(ctx)
			}
			if err == nil {
				err = ls.forgetAddresses(ctx)
			}
			if err == nil {
				current = ls.open(ctx, number)
				ls.node.Log.Info("this master leads", "lastKey", uint64(ls.node.Machine.LastKey()),
					"lastVolume", uint32(ls.node.Machine.LastVolumeID()))
				ls.onLead(true)
				continue // leadership may have changed meanwhile
			}
			retry.Reset(100 * time.Millisecond)
		}
		select {
		case <-ctx.Done():
			return
		case <-changes:
		case <-retry.C:
		}
	}
}

// Leading returns this master's Leader if this master may decide, else nil.
func (ls *Watcher) Leading() *Leader { return ls.inForce(ls.Term.Load()) }

// inForce returns t if this master may decide in t's term, else nil. t may be nil.
func (ls *Watcher) inForce(t *Leader) *Leader {
	if t == nil || ls.node.Lineage.Objected() != nil || !t.Term.Lease.Held() {
		return nil
	}
	return t
}
