package heartbeat

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"weed/client"
	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
)

// Prepare comes before Run, and before any request. It reads the pin, which each request of this server names.
func (h *Reporter) Prepare() {
	h.cluster.cluster()
	h.beginMove()
	h.asked = h.cfg.Pin.Hold()
}

// meetOwn notes a response of a master of the server's store.
func (h *Reporter) meetOwn() {
	h.heardOwn = true
	h.cfg.Pin.SetRefusal("")
}

// meetStranger closes the server, but only when its own masters have had their turn. A stranger among them does no harm.
func (h *Reporter) meetStranger(refusal string) {
	if !h.heardOwn {
		h.cfg.Pin.SetRefusal(refusal)
	}
	h.heardOwn = false
}

// beatOrAppeal sends a heartbeat. If the master belongs to another store, the server appeals, and sends another heartbeat if that has helped.
func (h *Reporter) beatOrAppeal(ctx context.Context, master string) error {
	defer h.asked()
	err := h.beat(ctx, master)
	stranger, isStranger := errors.AsType[*clusterid.StrangerError](err)
	if !isStranger {
		if status, ok := errors.AsType[*client.StatusError](err); err == nil || ok && status.Status == http.StatusServiceUnavailable {
			h.meetOwn()
		}
		return err
	}
	verdict := h.appeal(ctx, stranger)
	if verdict.Store == 0 {
		h.meetStranger(verdict.Refusal)
		return &client.StatusError{Status: http.StatusConflict, Message: verdict.Refusal}
	}
	h.cluster.repin(verdict.Store)
	h.meetOwn()
	return h.beat(ctx, master)
}

func (h *Reporter) appeal(ctx context.Context, to *clusterid.StrangerError) (verdict wire.AppealVerdict) {
	if h.cluster.hasDirectoryOf(to.Theirs) {
		return wire.AppealVerdict{Store: to.Theirs}
	}
	a := h.cluster.appeal(to.Server)
	a.Server, a.Empty, a.Settled = h.cfg.URL, h.cluster.isEmpty(), h.LastKey() != 0 // only a leader that accepts the server sends a key
	ctx, cancel := context.WithTimeout(ctx, h.report.Timeout())
	defer cancel()
	switch err := h.reporting.PostJSON(ctx, to.Server, wire.PathAppeal, &a, &verdict); {
	case errors.Is(err, client.ErrNotFound):
		return wire.AppealVerdict{Refusal: to.Error() + ": correct -master. If that master has lost its directory, upgrade it, and start it empty again"}
	case err != nil:
		verdict = wire.AppealVerdict{Refusal: to.Error()}
		if status, ok := errors.AsType[*client.StatusError](err); ok {
			verdict.Refusal += ", and says: " + status.Message
		}
	}
	return verdict
}

// isEmpty reports whether the server certainly has no data. A disk that is out of service may have some.
func (m *membership) isEmpty() bool {
	shards, _ := m.node.Shelf.List()
	return len(m.node.Store.Volumes())+len(m.node.Store.Unserved())+len(shards) == 0 && !m.node.AnyDiskOut()
}

// hasDirectoryOf reports whether a directory of this server was pinned to a store at the start. Under releases up to 0.7.0, a store that lost its
// masters changed its id, and a directory that was away or read-only kept the old id. The server opens no directory of a stranger.
func (m *membership) hasDirectoryOf(line clusterid.Line) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Contains(m.lines, line)
}

// appeal describes the server's pin to the master at an address.
func (m *membership) appeal(master string) wire.Appeal {
	m.mu.Lock()
	defer m.mu.Unlock()
	a := wire.Appeal{Store: m.pin.Line(), Beside: m.pin.Beside, Brought: m.isBrought(), Configured: new(m.othersThan(master)), Aliases: m.kept.Aliases,
		Missed: slices.DeleteFunc(slices.Clone(m.kept.Masters), func(own string) bool { return own == master })}
	if m.kept.Store == 0 {
		a.OlderName, a.OlderIdentity = m.node.Self.Name, m.node.Self.ID
	}
	return a
}

// repin has the server belong to a store. The next heartbeat that is accepted writes that down.
func (m *membership) repin(line clusterid.Line) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if line != m.pin.Line() && !slices.Contains(m.kept.Aliases, line) {
		m.kept.Memory, m.kept.Fellows = nil, 0 // or the masters would wait for the servers of the other store
	}
	m.pin.Set(line)
}
