package leadership

import (
	"context"
	"time"
)

// OtherLeader returns the allegiance to the leader if that is another master. Readiness and the passing on of requests
// both go by it, so that a master which says that it is ready can pass the next request on.
func (ls *Watcher) OtherLeader() (to *Allegiance, ok bool) {
	to = ls.Allegiance.Load()
	return to, to != nil && to.Leader != "" && to.Leader != ls.node.Cfg.Address
}

// Allegiance is to a leader, "" for none, for as long as it leads.
type Allegiance struct {
	Leader string
	Ctx    context.Context // of calls to it: a leader that hangs is left as soon as it is deposed
	End    context.CancelFunc
}

// ForThis returns the context of a call to the leader. A call whose very purpose may be another leader goes on
// for a grace when there is one.
func (a *Allegiance) ForThis(grace time.Duration) (context.Context, context.CancelFunc) {
	if grace == 0 {
		return a.Ctx, func() {}
	}
	ctx, end := context.WithCancel(context.WithoutCancel(a.Ctx))
	stop := context.AfterFunc(a.Ctx, func() { time.AfterFunc(grace, end) })
	return ctx, func() {
		stop()
		end()
	}
}

// followLeader keeps the allegiance until ctx ends.
func (ls *Watcher) followLeader(ctx context.Context) {
	for {
		changes := ls.node.Store.LeaderChanges()
		leader, _ := ls.node.Store.Leader()
		if before := ls.Allegiance.Load(); before == nil || before.Leader != leader {
			now := &Allegiance{Leader: leader}
			now.Ctx, now.End = context.WithCancel(ls.node.Calls)
			ls.Allegiance.Store(now)
			if before != nil {
				before.End()
			}
		}
		select {
		case <-changes:
		case <-ctx.Done():
			ls.Allegiance.Load().End()
			return
		}
	}
}
