package heartbeat

import (
	"context"
	"net"
	"slices"

	"weed/internal/cluster/address"
	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
)

// This file recognizes the masters that replace a server's lost masters.

// isRecreated reports whether a cluster of masters has the place of the server's own masters, although its members have other addresses.
// That happens when containers are recreated under their old names. master is the configured address at which the cluster has responded.
func (m *membership) isRecreated(ctx context.Context, master string, reply *wire.HeartbeatReply) bool {
	id, _ := clusterid.Parse(reply.Cluster) // follow refuses a malformed id
	if own := m.cluster(); own.IsZero() || id.Compare(own) != clusterid.Strange {
		return false
	}
	m.mu.Lock()
	before := len(m.kept.Masters)
	m.mu.Unlock()
	return address.Replaces(ctx, net.DefaultResolver.LookupHost, reply.Masters, before, m.othersThan(master))
}

// othersThan returns the configured masters except one.
func (m *membership) othersThan(master string) []string {
	return slices.DeleteFunc(slices.Clone(m.masters), func(other string) bool { return other == master })
}

// aliasesAfter returns the aliases of the server's store, once the server follows a cluster that serves a store.
//
// A volume server of a release up to 0.7.0 takes the id of each new cluster of masters for the id of its store. So the servers of one store
// may know it under several ids.
func (f *clusterFile) aliasesAfter(cluster, store clusterid.Line) []clusterid.Line {
	before, aliases := f.Line(), slices.Clone(f.Aliases)
	if before == store || before == cluster || slices.Contains(aliases, store) {
		aliases = append(aliases, before, clusterid.LineOf(f.Cluster))
	} else { // the server has changed to another store
		aliases = nil
	}
	var unique []clusterid.Line
	for _, line := range append(aliases, cluster) {
		if line != 0 && line != store && !slices.Contains(unique, line) {
			unique = append(unique, line)
		}
	}
	return unique[max(len(unique)-wire.MaxAliases, 0):]
}

func (m *membership) aliases() []clusterid.Line {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.kept.Aliases
}
