package blobapi

import (
	"context"
	"errors"
	"fmt"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/cluster/failures"
	"weed/internal/http/httpx"
	"weed/internal/http/imaging"
	"weed/internal/wire"
	"weed/storage"
	"weed/volume/internal/core"
	"weed/volume/internal/httperr"
)

// headerProxied marks the request of a proxy, so that two proxies with stale locations do not ask each other. It replaces
// wire.HeaderPassedOn, which needs a connection that proves the secret.
const headerProxied = "Weed-Proxied"

var proxiedRead = failures.Request{Role: wire.RoleVolume, Operation: failures.ProxiedRead}

// proxy serves a read from a server that holds the volume. The body is streamed.
func (s *Handler) proxy(ctx *fasthttp.RequestCtx, id blob.FileID) {
	request, guard := s.passedOn(ctx, headerProxied), s.node.Guard
	request.Host = s.cfg.URL
	response, err := fetch(&request, func(within context.Context) (int, *client.Download, error) {
		return s.cfg.Proxy.Proxy(within, id.String(), &request, guard.ClosedToReaders())
	})
	if err != nil {
		s.failProxy(ctx, id.Volume, err)
		return
	}
	guard.NoteSuccess(proxiedRead)
	if guard != nil {
		here := ctx.LocalAddr() // the body may outlive ctx
		response.interrupted = func() {
			guard.Failures.Fail(proxiedRead, here.String(), "the server that has the volume has interrupted a download")
		}
	}
	response.send(ctx)
}

func (s *Handler) failProxy(ctx *fasthttp.RequestCtx, id blob.VolumeID, err error) {
	// A client can cause the first cases in a healthy store, so they do not count as failures.
	switch kind := client.RefusalOf(err); {
	case errors.Is(err, client.ErrNotFound):
		s.fail(ctx, storage.ErrNotFound)
	case errors.Is(err, client.ErrInvalid):
		s.fail(ctx, fmt.Errorf("%w: %v", core.ErrParameter, err))
	case kind == wire.RefusedBadChunk:
		s.fail(ctx, httperr.ErrChunk)
	case kind == wire.RefusedResizing:
		s.fail(ctx, imaging.ErrBusy)
	default:
		s.node.Troubles.Note(&otherSilent, copyPlace{volume: id}, err, "volume", id)
		s.failElsewhere(ctx, "the volume is not here, and no server that has it serves the blob")
	}
}

// failElsewhere fails the read of a volume that is not here. The client of a proxy has no other server to ask, so a proxy counts the failure.
func (s *Handler) failElsewhere(ctx *fasthttp.RequestCtx, cause string) {
	if s.cfg.Proxy != nil {
		s.node.Guard.NoteFailure(ctx, proxiedRead, cause)
	}
	ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, "1")
	httpx.Error(ctx, fasthttp.StatusServiceUnavailable, cause+": try again")
}
