package httpapi

import (
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/internal/wire"
)

// serveClock answers wire.PathClock. A filer that starts sends an empty report to all masters, because there may be no leader yet.
func (api *Server) serveClock(ctx *fasthttp.RequestCtx) {
	var r wire.ClockReport
	if httpx.AllowOnly(ctx, fasthttp.MethodPost) && api.readJSON(ctx, "report of a clock", &r) {
		httpx.JSON(ctx, fasthttp.StatusOK, api.node.Clocks.Hear(&r, api.node.Now()))
	}
}

// serveClockConfirm answers wire.PathClockConfirm.
func (h adminRoutes) serveClockConfirm(ctx *fasthttp.RequestCtx) {
	h.Term.AwaitServers() // their clocks may contradict the leader
	now := h.Term.Now()
	changed, err := h.Term.Clocks.ConfirmDate(param(ctx, "date"), now)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	if changed {
		h.Term.Log.Warn("an administrator has confirmed the clock", "clock", now.UTC().Format(time.RFC3339))
	}
	httpx.JSON(ctx, fasthttp.StatusOK, wire.ClockConfirmed{Time: now.UnixMilli(), Changed: changed})
}
