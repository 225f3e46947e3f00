package leadership

import (
	"context"

	"weed/internal/wire"
	"weed/master/internal/async"
)

// followFronts copies the leader's list of filers and gateways once per heartbeat interval, until ctx ends. A dead gateway does not report
// to the next leader, so that leader needs the copy to show it. The list is not worth a record in the Raft log.
func (ls *Watcher) followFronts(ctx context.Context) {
	for tick := async.NewTicker(ls.node.Clock, ls.node.Cfg.Pulse); tick.Next(ctx); {
		if all, ok := ls.frontsOfLeader(ctx); ok {
			ls.lastFronts.Store(&all)
		}
	}
}

func (ls *Watcher) frontsOfLeader(ctx context.Context) (all []wire.ServerOverview, ok bool) {
	if t := ls.Leading(); t != nil {
		return t.Registry.Fronts.List(ls.node.Now(), ls.node.Cfg.Pulse), true
	}
	leader, ok := ls.node.Store.Leader()
	ctx, cancel := ls.node.Clock.WithTimeout(ctx, leader, ls.node.Cfg.Pulse)
	defer cancel()
	ok = ok && leader != ls.node.Cfg.Address && ls.node.Client.GetJSON(ctx, leader, wire.PathFronts, &all) == nil
	return all, ok
}
