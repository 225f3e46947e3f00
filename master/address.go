package master

import (
	"context"
	"net"
	"net/url"

	"github.com/valyala/fasthttp"

	"weed/internal/address"
	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

// Records, the topology and orders call a volume server by its name, which it keeps. Clients and operators know it by its
// address. The two are translated where a request comes in, where an answer or a message goes out, and at the socket.

// addressOf returns the host:port at which a volume server is. It takes no lock.
func (m *Master) addressOf(server state.ServerID) string { return m.machine.Places().AddressOf(server) }

func (m *Master) addressesOf(servers []state.ServerID) []string {
	addresses := make([]string, len(servers))
	for i, s := range servers {
		addresses[i] = m.addressOf(s)
	}
	return addresses
}

// locationOf returns where a volume server is, as the records say. One whose address others have got is nowhere.
func (m *Master) locationOf(s *state.Server) topology.Location {
	at := topology.Location{Name: string(s.ID), URL: m.addressOf(s.ID), PublicURL: s.PublicURL, DataCenter: s.DataCenter, Rack: s.Rack}
	if at.URL == state.Nowhere {
		at.URL = ""
	}
	return at
}

// serverParam returns the volume server whose address a parameter gives, "" when it is absent.
func (m *Master) serverParam(ctx *fasthttp.RequestCtx, name string) state.ServerID {
	typed := param(ctx, name)
	if typed == "" {
		return ""
	}
	return m.machine.Places().ServerAt(m.meantAddress(typed))
}

// meantAddress returns the address of the volume server that somebody means who types localhost:8080 for 127.0.0.1:8080.
// One that leads to none stays as it is.
func (m *Master) meantAddress(typed string) string {
	if _, known := m.machine.Server(m.machine.Places().ServerAt(typed)); known {
		return typed
	}
	var known []string
	for s := range m.machine.View().Servers() {
		known = append(known, m.addressOf(s.ID))
	}
	meant, _ := address.Find(m.calls, net.DefaultResolver.LookupHost, typed, known)
	return meant
}

// tell posts an order to a volume server. Whoever else has got its address meanwhile refuses it, and so does the server
// itself once it belongs to another cluster.
func (m *Master) tell(ctx context.Context, server, path string, order, answer any) error {
	path += "?" + wire.ServerParam + "=" + url.QueryEscape(server) + "&" + wire.ClusterParam + "=" + m.clusterID().String()
	return m.orders.PostJSON(ctx, m.addressOf(state.ServerID(server)), path, order, answer)
}
