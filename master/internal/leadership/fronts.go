package leadership

import (
	"context"
	"net"
	"os"
	"path/filepath"

	"weed/internal/disk/vfs"
	"weed/internal/wire"
	"weed/master/internal/async"
)

// followFronts copies the leader's list of filers and gateways once per heartbeat interval, until ctx ends. A dead gateway does not report
// to the next leader, so that leader needs the copy to show it. The list is not worth a record in the Raft log.
func (ls *Watcher) followFronts(ctx context.Context, savedGateway string) {
	for tick := async.NewTicker(ls.node.Clock, ls.node.Cfg.Pulse); tick.Next(ctx); {
		all, ok := ls.frontsOfLeader(ctx)
		if !ok {
			continue
		}
		ls.lastFronts.Store(&all)
		last, isListed := "", false
		for i := range all {
			if all[i].Role == wire.RoleLastGateway {
				last = all[i].Address
			}
			isListed = isListed || all[i].Address == savedGateway
		}
		// Any gateway of the list will do, so the file does not change with each report. The next interval repeats a write that fails.
		if last != savedGateway && !isListed && vfs.Replace(vfs.OS, ls.gatewayPath(), 0o600, []byte(last)) == nil {
			savedGateway = last
		}
	}
}

// gatewayPath is the file with the address of a gateway. So the masters still miss that gateway after they have all restarted.
func (ls *Watcher) gatewayPath() string { return filepath.Join(ls.node.Cfg.MetaDir, "gateway") }

func (ls *Watcher) loadGateway() string {
	address, _ := os.ReadFile(ls.gatewayPath()) // without the file no gateway is missed
	if _, _, err := net.SplitHostPort(string(address)); err != nil {
		return ""
	}
	ls.lastFronts.Store(&[]wire.ServerOverview{{Role: wire.RoleLastGateway, Address: string(address)}})
	return string(address)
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
