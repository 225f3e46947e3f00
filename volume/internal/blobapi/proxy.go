package blobapi

import (
	"context"
	"errors"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/storage"
)

// headerProxied marks the request of a proxy, so that two proxies with stale locations do not ask each other. It replaces
// wire.HeaderPassedOn, which needs a connection that proves the secret.
const headerProxied = "Weed-Proxied"

// proxy serves a read from a server that holds the volume. The body is streamed.
func (s *Handler) proxy(ctx *fasthttp.RequestCtx, id blob.FileID) {
	var fields []client.Field
	request := s.passedOn(ctx, headerProxied)
	request.Host, request.AnswerField = s.cfg.URL, func(name, value []byte) {
		if !notAnswered[string(name)] {
			fields = append(fields, client.Field{Name: string(name), Value: string(value)})
		}
	}
	// Only the wait for the headers has a deadline, because the reader may be slow.
	fetch, cancel := context.WithCancel(context.Background())
	deadline := time.AfterFunc(passTimeout, cancel)
	status, body, err := s.cfg.Proxy.Proxy(fetch, id.String(), &request, s.node.Guard.ClosedToReaders())
	deadline.Stop()
	if err != nil {
		cancel()
		s.failProxy(ctx, id.Volume, err)
		return
	}
	copyHead(ctx, status, fields)
	switch stream := (&proxied{body, cancel}); {
	case ctx.IsHead():
		ctx.Response.SkipBody = true
		ctx.Response.Header.SetContentLength(int(body.Size))
		_ = stream.Close()
	case body.Size < 0:
		httpx.Unsized(ctx, stream)
	default:
		ctx.Response.SetBodyStream(stream, int(body.Size))
	}
}

func (s *Handler) failProxy(ctx *fasthttp.RequestCtx, id blob.VolumeID, err error) {
	if errors.Is(err, client.ErrNotFound) {
		s.fail(ctx, storage.ErrNotFound)
		return
	}
	s.node.Troubles.Note(&otherSilent, copyPlace{volume: id}, err, "volume", id)
	ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, "1")
	httpx.Error(ctx, fasthttp.StatusServiceUnavailable, "the volume is not here, and no server that has it serves the blob: try again")
}

// proxied is the body of another server's response.
type proxied struct {
	*client.Download
	cancel context.CancelFunc
}

// Close implements io.Closer.
func (p *proxied) Close() error {
	defer p.cancel()
	return p.Download.Close()
}
