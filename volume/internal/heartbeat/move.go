package heartbeat

import (
	"context"
	"errors"
	"net"
	"strings"
	"syscall"
	"time"

	"weed/client"
	"weed/internal/cluster/clusterid"
	"weed/internal/disk/roster"
	"weed/internal/security/trust"
	"weed/internal/wire"
)

// silentIntervals is the number of heartbeat intervals after which a silent address counts as abandoned.
const silentIntervals = 3

// A move is the start of a server at a new address. Its directories may be a copy of a running server's directories, and the addresses of
// its peers would then lead to the original store. So the server connects to no peer until the move is complete.
//
// The server's own masters know its former address, and accept the server only after they have probed it. Other masters, such as a new
// master of a staging system, know nothing. So the server also probes that address itself.
type move struct {
	from     string       // the former address; "" once it is known that the original does not run there
	deadline time.Time    // when the silence at that address is enough
	cluster  clusterid.ID // of the masters that the server had there
}

// beginMove isolates the server if it has a new address.
func (h *Reporter) beginMove() {
	from := h.cluster.lastAddress()
	if from != "" && from != h.cfg.URL {
		h.move = &move{from: from, deadline: time.Now().Add(silentIntervals * h.cfg.Pulse), cluster: h.cluster.cluster()}
	}
	h.node.Isolated.Store(h.move != nil)
}

// findOriginal probes the former address once. It returns that address if another process with this server's id responds there.
func (h *Reporter) findOriginal(ctx context.Context) (address string) {
	m := h.move
	if m == nil || m.from == "" || m.from == roster.NoAddress {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, min(max(h.cfg.Pulse/2, 100*time.Millisecond), time.Second))
	defer cancel()
	var who wire.ServerIdentity
	err := h.node.Client.GetJSON(ctx, m.from, wire.PathIdentity, &who)
	if err == nil && who.Identity == h.node.Self.ID && who.Incarnation != h.incarnation {
		return m.from
	}
	if !isSilence(err) || time.Now().After(m.deadline) {
		m.from = ""
	}
	return ""
}

// isSilence reports whether the result of a request leaves open which server is at an address.
func isSilence(err error) bool {
	name, isLookup := errors.AsType[*net.DNSError](err)
	responded := err == nil || errors.As(err, new(*client.StatusError)) || errors.As(err, new(*clusterid.StrangerError)) ||
		errors.Is(err, trust.ErrStranger) || errors.Is(err, trust.ErrOpen)
	return !responded && !errors.Is(err, syscall.ECONNREFUSED) && (!isLookup || !name.IsNotFound)
}

// completeMove follows a heartbeat that a leader has accepted. It reports whether the server may connect to its peers.
func (h *Reporter) completeMove() bool {
	if m := h.move; m != nil && m.from != "" && m.from != roster.NoAddress && m.cluster != h.cluster.cluster() {
		return false
	}
	h.move = nil
	h.node.Isolated.Store(false)
	h.cluster.recordAddress(h.cfg.URL)
	return true
}

// lastAddress returns the address at which a leader last accepted the server, or "" if that is not known.
func (m *membership) lastAddress() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.load()
	return m.lastAddressLocked()
}

func (m *membership) lastAddressLocked() string {
	self := m.node.Self
	generatedName := "server-" + strings.ToLower(self.ID[:min(len(self.ID), 12)]) + ":"
	if m.kept.Address != "" || strings.HasPrefix(self.Name, generatedName) {
		return m.kept.Address
	}
	return self.Name
}

// recordAddress writes only if the address has changed.
func (m *membership) recordAddress(address string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.id.IsZero() && address != m.lastAddressLocked() {
		m.kept.Address = address
		m.keep()
	}
}
