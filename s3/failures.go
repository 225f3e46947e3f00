package s3

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"strings"

	"weed/client"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/cluster/failures"
	"weed/internal/http/download"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/s3/internal/reply"
	"weed/s3/s3err"
)

// blameless are the errors with a status of 5xx that a healthy store gives: to a client that is too quick or too slow, or whose bucket
// has just changed, or during a stop.
var blameless = []error{objects.ErrBusy, objects.ErrQueueFull, objects.ErrConverting, objects.ErrNowEncrypted, client.ErrSlowDown,
	store.ErrClaimLost, store.ErrClosed, context.Canceled, s3err.SlowDown, s3err.ServiceUnavailable}

func (c *exchange) kindOfRequest() failures.Request {
	return failures.Request{Role: wire.RoleGateway, Operation: cmp.Or(string(c.Op), "read")} // a website's request has no operation
}

// noteOutcome lets the store's health follow what the client gets. err is nil for a success.
func (c *exchange) noteOutcome(status int, err error) {
	if guard := c.server.cfg.Guard; status < http.StatusBadRequest || status == http.StatusNotFound {
		guard.NoteSuccess(c.kindOfRequest())
	} else if !guard.NoteRefusal(c.http, c.kindOfRequest(), err) && httpx.IsFault(status, err, blameless) {
		guard.NoteFailure(c.http, c.kindOfRequest(), reply.Cause(err))
	}
}

// Watch implements reply.LateErrors. The body outlives the exchange.
func (c *exchange) Watch(body io.ReadCloser) io.ReadCloser {
	s, ctx, kind, path := c.server, c.http, c.kindOfRequest(), strings.Clone(c.Path)
	return download.Watch(body, func(err error) {
		s.cfg.Guard.NoteFailure(ctx, kind, download.Cause)
		s.log.Error("a response was interrupted", "path", path, "error", err)
	})
}
