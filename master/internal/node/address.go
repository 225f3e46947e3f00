package node

import (
	"context"
	"net"
	"strings"

	"weed/internal/cluster/address"
	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

// Records, the topology and commands identify a volume server by its name, which never changes. Clients and operators know the server by its
// address. The two are translated where a request comes in, where a response or a message goes out, and at the socket.

// AddressOf returns the host:port of a volume server. It takes no lock.
func (n *Node) AddressOf(server state.ServerID) string { return n.Machine.Places().AddressOf(server) }

// AddressesOf is LastAddressOf for several servers.
func (n *Node) AddressesOf(servers []state.ServerID) []string {
	addresses := make([]string, len(servers))
	for i, s := range servers {
		addresses[i] = n.LastAddressOf(s)
	}
	return addresses
}

// LocationOf returns where a volume server is, according to the records. URL is empty if another server has taken over its address.
func (n *Node) LocationOf(s *state.Server) topology.Location {
	at := topology.Location{Name: string(s.ID), URL: n.AddressOf(s.ID), PublicURL: PublicAddress(s), DataCenter: s.DataCenter, Rack: s.Rack, Machine: s.Machine}
	if at.URL == state.Nowhere {
		at.URL = ""
	}
	return at
}

// MeantAddress returns the recorded address of the volume server that a typed address resolves to: 127.0.0.1:8080 for localhost:8080. An
// address that resolves to no server is returned unchanged.
func (n *Node) MeantAddress(typed string) string {
	if _, known := n.Machine.Server(n.Machine.Places().ServerAt(typed)); known {
		return typed
	}
	var known []string
	for s := range n.Machine.View().Servers() {
		known = append(known, n.AddressOf(s.ID))
	}
	meant, _ := address.Find(n.Calls, net.DefaultResolver.LookupHost, typed, known)
	return meant
}

// Tell posts a command to a volume server. Another server that has taken over the address refuses the command. So does the
// server itself once it belongs to another cluster.
func (n *Node) Tell(ctx context.Context, server, path string, order, answer any) error {
	return n.Orders.PostJSON(ctx, n.AddressOf(state.ServerID(server)), n.pathFor(server, path), order, answer)
}

// Ask is Tell for a GET.
func (n *Node) Ask(ctx context.Context, server, path string, answer any) error {
	return n.Orders.GetJSON(ctx, n.AddressOf(state.ServerID(server)), n.pathFor(server, path), answer)
}

func (n *Node) pathFor(server, path string) string {
	return wire.CommandPath(path, server, n.ClusterID().String())
}

// LastAddressOf is AddressOf for messages. If another server has taken over the address, it returns the server's name instead.
// A replaced server keeps the address, because to the operator it is the server that runs there, with an empty disk.
func (n *Node) LastAddressOf(server state.ServerID) string {
	if at := n.AddressOf(server); at != state.Nowhere {
		return at
	}
	if s, ok := n.Machine.Server(server); ok && LossIn(s) == Emptied {
		return PublicAddress(s)
	}
	return wire.Once + string(server)
}

// MeantServer returns the volume server that an operator has typed as LastAddressOf shows it.
func (n *Node) MeantServer(typed string) state.ServerID {
	if name, ok := strings.CutPrefix(typed, wire.Once); ok {
		return state.ServerID(name)
	}
	return n.Machine.Places().ServerAt(n.MeantAddress(typed))
}

// ForgetAddresses returns the commands after which no volume server has an address until it reports again. Lost servers get no requests
// anyway, and keep their addresses for messages.
func ForgetAddresses(m *state.Machine) (commands []state.Command[state.Place]) {
	places := m.Places()
	for s := range m.View().Servers() {
		if places.AddressOf(s.ID) != state.Nowhere && LossIn(s) == NotLost {
			commands = append(commands, state.SetPlace(s.ID, state.Place{Address: state.Nowhere, Identity: places.Of[s.ID].Identity}))
		}
	}
	return commands
}
