package leadership

import (
	"context"
	"net"

	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/shared"
)

// followFronts copies the leader's list of filers and gateways once per heartbeat interval, until ctx ends. A dead gateway does not report
// to the next leader, so that leader needs the copy to show it. The list is not worth a record in the Raft log.
func (ls *Watcher) followFronts(ctx context.Context) {
	for tick := async.NewTicker(ls.node.Clock, ls.node.Cfg.Pulse); tick.Next(ctx); {
		all, ok := ls.frontsOfLeader(ctx)
		if !ok {
			continue
		}
		ls.lastFronts.Store(&all)
		savedGateway, _ := ls.gateway.Get(0)
		last, isListed := "", false
		for i := range all {
			if all[i].Role == wire.RoleLastGateway {
				last = all[i].Address
			}
			isListed = isListed || all[i].Address == savedGateway
		}
		// Any gateway of the list will do, so the file does not change with each report.
		// Followers note it too, because a leader up to 0.7.0 does not send the table.
		if last != savedGateway && !isListed {
			ls.gateway.Put(last)
			_ = ls.gateway.Save() // it has logged the failure
		}
	}
}

// newGateway returns the table with the address of a gateway, or "". So the masters still miss that gateway after they have all restarted.
func newGateway(n *node.Node) *shared.Table[int, string] {
	return shared.NewTable(n.Shared, shared.Kind[int, string]{
		File: "gateway", OneWay: true, NotCopied: true,
		Merge:  func(own, theirs string) (string, bool) { return theirs, theirs != own },
		Encode: func(_ string, only []string) ([]byte, error) { return []byte(only[0]), nil },
		Decode: func(file []byte) (_ string, _ []string, err error) {
			if len(file) > 0 {
				_, _, err = net.SplitHostPort(string(file))
			}
			return shared.AnyCluster, []string{string(file)}, err
		},
	})
}

func (ls *Watcher) frontsOfLeader(ctx context.Context) (all []wire.ServerOverview, ok bool) {
	if t := ls.Leading(); t != nil {
		return t.Registry.Fronts.ForNextLeader(ls.node.Now(), ls.node.Cfg.Pulse), true
	}
	leader, ok := ls.node.Store.Leader()
	ctx, cancel := ls.node.Clock.WithTimeout(ctx, leader, ls.node.Cfg.Pulse)
	defer cancel()
	ok = ok && leader != ls.node.Cfg.Address && ls.node.Client.GetJSON(ctx, leader, wire.PathFronts+"?"+wire.AskLastGateway, &all) == nil
	return all, ok
}
