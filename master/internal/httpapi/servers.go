package httpapi

import (
	"fmt"
	"net"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/master/internal/node"
	"weed/master/state"
)

// serveGiveUp answers POST /server/giveup: the operator declares that a volume server is gone for good.
func (h adminRoutes) serveGiveUp(ctx *fasthttp.RequestCtx) {
	server := h.api.serverParam(ctx, "server")
	s, known := h.Term.Machine.Server(server)
	if !known {
		h.api.fail(ctx, fmt.Errorf("server %s %w: server.list lists the servers", server, node.ErrNotFound))
		return
	}
	address := h.Term.LastAddressOf(server)
	if err := h.Registry.DeclareLost(s); err != nil {
		h.api.fail(ctx, err)
		return
	}
	h.Term.Log.Warn("a volume server is given up", "server", address)
	httpx.JSON(ctx, fasthttp.StatusOK, struct {
		Server  string   `json:"server"`
		Awaited []string `json:"awaited"` // the servers that are still awaited
	}{address, h.Recovery.Awaited()})
}

// serveForgetFront answers POST /server/forget: the operator declares that a stopped filer or gateway is not needed any more.
func (h adminRoutes) serveForgetFront(ctx *fasthttp.RequestCtx) {
	server := param(ctx, "server")
	if err := h.Registry.Fronts.Forget(server, h.Term.Now(), h.Term.Cfg.Pulse); err != nil {
		h.api.fail(ctx, err)
		return
	}
	h.Term.Log.Info("a filer or a gateway is forgotten", "server", server)
	httpx.JSON(ctx, fasthttp.StatusOK, map[string]string{"forgotten": server})
}

// serveDrain answers POST /server/drain: it starts to empty a server, or stops with undo=true.
func (h adminRoutes) serveDrain(ctx *fasthttp.RequestCtx) {
	names, err := h.drained(ctx)
	switch undo := param(ctx, "undo"); {
	case err != nil:
	case undo == "true":
		err = h.Redundancy.Drains.End(names...)
	case undo == "" || undo == "false":
		h.Term.AwaitServers()
		err = h.Redundancy.Drains.Begin(names, false)
	default:
		httpx.Error(ctx, fasthttp.StatusBadRequest, fmt.Sprintf("undo: %.32q is neither true nor false", undo))
		return
	}
	h.answerDrain(ctx, names, err)
}

// serveDrainCheck answers POST /server/drain/check. It is a route of its own, because older masters would ignore a parameter, and drain.
func (h adminRoutes) serveDrainCheck(ctx *fasthttp.RequestCtx) {
	names, err := h.drained(ctx)
	if err == nil {
		h.Term.AwaitServers()
		err = h.Redundancy.Drains.Begin(names, true)
	}
	h.answerDrain(ctx, names, err)
}

func (h adminRoutes) answerDrain(ctx *fasthttp.RequestCtx, names []state.ServerID, err error) {
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	report := h.Redundancy.Drains.Report(names)
	if param(ctx, "machine") == "" {
		report.Seat = session(h).seatOn(names[0])
	} else { // a seat never moves to another machine
		report.Masters = session(h).mastersBeside(names[0])
	}
	httpx.JSON(ctx, fasthttp.StatusOK, report)
}

// drained returns the server that a request names, or all servers of the machine with a name or a host.
func (h adminRoutes) drained(ctx *fasthttp.RequestCtx) (names []state.ServerID, err error) {
	machine, server := param(ctx, "machine"), h.api.serverParam(ctx, "server")
	found := map[[3]string]bool{}
	for s := range h.Term.Machine.View().Servers() {
		if node.LossIn(s) == node.Emptied {
			continue
		}
		if host, _, _ := net.SplitHostPort(h.Term.AddressOf(s.ID)); s.ID == server || machine != "" && (s.Machine == machine || host == machine) {
			names, found[[3]string{s.DataCenter, s.Rack, s.Machine}] = append(names, s.ID), true
		}
	}
	switch {
	case machine != "" && server != "":
		err = fmt.Errorf("%w request: give either server or machine", node.ErrMalformed)
	case len(found) > 1:
		err = fmt.Errorf("%w: %q stands for %d machines: give the name of one, which weed status -json shows", node.ErrRefused, machine, len(found))
	case names == nil && machine != "":
		err = fmt.Errorf("machine %.64q %w: weed status lists the machines", machine, node.ErrNotFound)
	case names == nil:
		err = fmt.Errorf("server %s %w: /dir/status lists the servers", h.Term.AddressOf(server), node.ErrNotFound)
	}
	return names, err
}
