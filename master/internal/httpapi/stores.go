package httpapi

import (
	"cmp"
	"encoding/json"
	"strings"
	"unicode"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/internal/wire"
)

// serveStoreReport answers wire.PathStoreReport.
func (h internalRoutes) serveStoreReport(ctx *fasthttp.RequestCtx) {
	var r wire.StoreReport
	if !h.api.readJSON(ctx, "report of a store", &r) {
		return
	}
	r.Unsound = r.Unsound[:min(len(r.Unsound), wire.MaxUnsound)]
	for _, text := range append([]string{r.ID, r.Location, r.Server, cmp.Or(r.Degraded, "sound"), cmp.Or(r.SiteTrouble, "none"),
		cmp.Or(r.Risk, "none")}, r.Unsound...) {
		if !isShortLine(text) {
			httpx.Error(ctx, fasthttp.StatusBadRequest, "malformed report of a store: id, location and server must be short lines of text")
			return
		}
	}
	verdict := h.Stores.Report(&r)
	verdict.Clock = h.Term.Clocks.Hear(r.Clock, h.Term.Now())
	httpx.JSON(ctx, fasthttp.StatusOK, verdict)
}

// serveStoreLocks answers wire.PathStoreLocks.
func (h internalRoutes) serveStoreLocks(ctx *fasthttp.RequestCtx) {
	var locked wire.LockedVolumes
	if !h.api.readJSON(ctx, "list of locked volumes", &locked) {
		return
	}
	if !isShortLine(locked.Store) || !isShortLine(locked.Bucket.Name) {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "malformed list of locked volumes: store and bucket must be short lines of text")
	} else if err := h.Stores.Protect(&locked); err != nil {
		h.api.fail(ctx, err)
	} else {
		httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
	}
}

func isShortLine(text string) bool {
	return text != "" && len(text) <= wire.MaxStoreText && !strings.ContainsFunc(text, unicode.IsControl)
}

// serveStoreExchange answers wire.PathStoreExchange.
func (api *Server) serveStoreExchange(ctx *fasthttp.RequestCtx) {
	var theirs wire.StoreRecords
	if httpx.AllowOnly(ctx, fasthttp.MethodPost) && api.readJSON(ctx, "list of stores", &theirs) {
		httpx.JSON(ctx, fasthttp.StatusOK, api.leadership.Stores.Exchange(theirs))
	}
}

// serveStores answers wire.PathStores.
func (h statusRoutes) serveStores(ctx *fasthttp.RequestCtx) {
	httpx.JSON(ctx, fasthttp.StatusOK, h.Stores.Status())
}

// serveStoreForget answers wire.PathStoreForget.
func (h adminRoutes) serveStoreForget(ctx *fasthttp.RequestCtx) {
	if err := h.Stores.Forget(strings.Clone(param(ctx, "id"))); err != nil {
		h.api.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, h.Stores.Status())
}

// readJSON decodes the body of a request. It returns false if it has answered the request.
func (api *Server) readJSON(ctx *fasthttp.RequestCtx, what string, into any) bool {
	body, err := httpx.ReadBody(ctx, api.beats, formLimit)
	if err != nil {
		api.fail(ctx, err)
		return false
	}
	defer body.Release()
	if err := json.Unmarshal(body.Bytes, into); err != nil {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "malformed "+what+": "+err.Error())
		return false
	}
	return true
}
