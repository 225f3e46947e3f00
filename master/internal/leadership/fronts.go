package leadership

import (
	"context"
	"time"

	"weed/internal/wire"
)

// followFronts copies the leader's list of filers and gateways once per heartbeat interval, until ctx ends. A dead gateway does not report
// to the next leader, so that leader needs the copy to show it. The list is not worth a record in the Raft log.
func (ls *Watcher) followFronts(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(ls.node.Cfg.Pulse):
		}
		if all, ok := ls.frontsOfLeader(ctx); ok {
			ls.lastFronts.Store(&all)
		}
	}
}

func (ls *Watcher) frontsOfLeader(ctx context.Context) (all []wire.ServerOverview, ok bool) {
	if t := ls.Leading(); t != nil {
		return t.Registry.Fronts.List(ls.node.Now(), ls.node.Cfg.Pulse), true
	}
	ctx, cancel := context.WithTimeout(ctx, ls.node.Cfg.Pulse)
	defer cancel()
	leader, ok := ls.node.Store.Leader()
	ok = ok && leader != ls.node.Cfg.Address && ls.node.Client.GetJSON(ctx, leader, wire.PathFronts, &all) == nil
	return all, ok
}
