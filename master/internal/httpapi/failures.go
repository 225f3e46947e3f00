package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/valyala/fasthttp"

	"weed/internal/cluster/failures"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/internal/allocate"
	"weed/topology"
)

// These bound a report, and the texts of one of its entries.
const maxReportBytes, maxFailureBytes = 128 << 10, 1024

// serveFailures answers wire.PathFailures.
func (h internalRoutes) serveFailures(ctx *fasthttp.RequestCtx) {
	body, err := httpx.ReadBody(ctx, h.api.beats, maxReportBytes)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	defer body.Release()
	var report []wire.Failure
	isBad := func(f wire.Failure) bool {
		return f.Server == "" || len(f.Role)+len(f.Server)+len(f.Operation)+len(f.Cause) > maxFailureBytes
	}
	if json.Unmarshal(body.Bytes, &report) != nil || slices.ContainsFunc(report, isBad) {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "this is not a report of failed requests")
		return
	}
	h.Registry.Failures.Note(report, h.Term.Now(), h.Term.Cfg.Pulse)
	httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
}

// noteFailure counts a write that got no volume, unless the client has asked for a place of its own, which may be impossible.
// A HEAD creates no volumes, so it fails in a healthy store, too.
func (h blobRoutes) noteFailure(ctx *fasthttp.RequestCtx, w allocate.Wish, err error) {
	if err == nil || ctx.IsHead() || !w.Pref.IsZero() || w.Key.Placement != h.Term.DefaultPlacement() {
		return
	}
	// Clients of SeaweedFS expect 404 if no slot is free.
	if row := errorTable.Find(err); errors.Is(err, topology.ErrNoFreeSlots) || httpx.IsFault(row.Status, err, []error{errSlowDown}) {
		h.api.cfg.Guard.NoteFailure(ctx, failures.Request{Role: wire.RoleMaster, Operation: "assign"}, row.Cause())
	}
}

// serveHostTrouble answers wire.PathHostTrouble.
func (h internalRoutes) serveHostTrouble(ctx *fasthttp.RequestCtx) {
	body, err := httpx.ReadBody(ctx, h.api.beats, 2<<10)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	defer body.Release()
	var report wire.HostTrouble
	if json.Unmarshal(body.Bytes, &report) != nil || report.Host == "" {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "this is not a report about a host")
		return
	}
	h.Registry.Hosts.Note(fmt.Sprint(report.Host, " ", report.Process), report, h.Term.Now())
	httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
}
