package leadership

import (
	"context"
	"time"
)

// OtherLeader returns the current leader if that is another master. Readiness and forwarding both use it, so a master that reports ready can
// forward the next request.
func (ls *Watcher) OtherLeader() (to *Allegiance, ok bool) {
	to = ls.Allegiance.Load()
	return to, to != nil && to.Leader != "" && to.Leader != ls.node.Cfg.Address
}

// Allegiance names the current leader, or "" if there is none. It is replaced when the leader changes.
type Allegiance struct {
	Leader string
	Ctx    context.Context // for calls to the leader; ends when the leader changes, so that no call hangs on a deposed leader
	End    context.CancelFunc
}

// ForThis returns the context for a call to the leader. A call that may itself change the leader needs a grace
// period: its context ends that long after the change.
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

// followLeader keeps Allegiance up to date until ctx ends.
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
