package httpapi

import (
	"fmt"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/master/internal/node"
)

// serveGiveUp answers POST /server/giveup: the operator declares that an awaited server is gone for good.
func (h adminRoutes) serveGiveUp(ctx *fasthttp.RequestCtx) {
	server := h.api.serverParam(ctx, "server")
	s, known := h.Term.Machine.Server(server)
	switch {
	case !known:
		h.api.fail(ctx, fmt.Errorf("server %s %w: server.list lists the servers", h.Term.AddressOf(server), node.ErrNotFound))
		return
	case node.HasReported(s) && !h.Recovery.Excuse(server):
		h.api.fail(ctx, fmt.Errorf("%w: the masters are not waiting for server %s. Its copies are re-created elsewhere when it stays down",
			node.ErrRefused, h.Term.AddressOf(server)))
		return
	}
	if !node.HasReported(s) {
		if err := h.Recovery.RecordUnheard(string(server), node.GivenUp); err != nil {
			h.api.fail(ctx, err)
			return
		}
	}
	h.Term.Log.Warn("an awaited volume server is given up", "server", h.Term.AddressOf(server))
	httpx.JSON(ctx, fasthttp.StatusOK, struct {
		Server  string   `json:"server"`
		Awaited []string `json:"awaited"` // the servers that are still awaited
	}{h.Term.AddressOf(server), h.Recovery.Awaited()})
}

// serveDrain answers POST /server/drain: it starts to empty a server, or stops with undo=true.
func (h adminRoutes) serveDrain(ctx *fasthttp.RequestCtx) {
	server := h.api.serverParam(ctx, "server")
	if _, known := h.Term.Machine.Server(server); !known {
		h.api.fail(ctx, fmt.Errorf("server %s %w: /dir/status lists the servers", h.Term.AddressOf(server), node.ErrNotFound))
		return
	}
	switch undo := param(ctx, "undo"); undo {
	case "true":
		if err := h.Repair.EndDrain(server); err != nil {
			h.api.fail(ctx, err)
			return
		}
	case "", "false":
		h.Term.AwaitServers()
		err := h.Erasure.CheckDrain(server)
		if err == nil {
			err = h.Repair.Drain(server)
		}
		if err != nil {
			h.api.fail(ctx, err)
			return
		}
	default:
		httpx.Error(ctx, fasthttp.StatusBadRequest, fmt.Sprintf("undo: %.32q is neither true nor false", undo))
		return
	}
	report := h.Repair.DrainReport(server)
	h.Erasure.AddShards(server, &report)
	httpx.JSON(ctx, fasthttp.StatusOK, &report)
}
