package httpapi

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"

	"weed/client"
	"weed/filer/internal/buffers"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/cluster/failures"
	"weed/internal/http/download"
	"weed/internal/http/httpx"
	"weed/internal/http/imaging"
	"weed/internal/wire"
)

// blameless are the errors with a status of 5xx that a healthy store gives: to a client that is too quick or too slow, or that exceeds
// its quota, or whose bucket has just changed, or during a stop.
var blameless = []error{objects.ErrQuota, objects.ErrQueueFull, objects.ErrConverting, objects.ErrNowEncrypted, imaging.ErrBusy, buffers.ErrBusy,
	client.ErrSlowDown, store.ErrClaimLost, store.ErrClosed, context.Canceled}

// kindOfRequest returns false for the pages of tools and probes. Those say nothing about what clients get.
func (r *call) kindOfRequest() (_ failures.Request, isOfClient bool) {
	return failures.Request{Role: wire.RoleFiler, Operation: httpx.Operation(r.http)}, !r.isPage
}

func (a *Server) noteSuccess(r *call) {
	status := r.http.Response.StatusCode()
	if kind, isOfClient := r.kindOfRequest(); isOfClient && (status < http.StatusBadRequest || status == http.StatusNotFound) {
		a.cfg.Guard.NoteSuccess(kind)
	}
}

func (a *Server) noteFailure(r *call, row *httpx.ErrorRow, err error) {
	if errors.Is(err, client.ErrNoFreeVolumes) && r.mayHaveChosenPlace() {
		return // the place may be impossible. The masters count the failure if it is the default place
	}
	kind, isOfClient := r.kindOfRequest()
	if isOfClient && !a.cfg.Guard.NoteRefusal(r.http, kind, err) && httpx.IsFault(row.Status, err, blameless) {
		a.cfg.Guard.NoteFailure(r.http, kind, row.Cause())
	}
}

// sendContent counts a body that breaks off as a failed request. The response closes the body.
func (a *Server) sendContent(r *call, body io.ReadCloser, length int64) {
	ctx := r.http // the body outlives the call
	if kind, isOfClient := r.kindOfRequest(); isOfClient {
		body = download.Watch(body, func(error) { a.cfg.Guard.NoteFailure(ctx, kind, download.Cause) })
	}
	ctx.Response.SetBodyStream(body, int(length))
}

// mayHaveChosenPlace reports whether the client says where its data goes. A resumed upload, an append and a copy may take that
// from an earlier request.
func (r *call) mayHaveChosenPlace() bool {
	return r.method == http.MethodPatch || r.header("Tus-Resumable") != "" ||
		slices.ContainsFunc([]string{"replication", "dataCenter", "rack", "dataNode", "op", "cp.from"}, r.query.Has)
}
