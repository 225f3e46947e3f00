package blobapi

import (
	"sync/atomic"

	"github.com/valyala/fasthttp"
)

// Counters count the requests for blobs. Counting costs one atomic addition a request.
type Counters struct {
	Get, Put, Delete RequestCounter
	PutBytes         atomic.Uint64
}

// RequestCounter counts responses by the first digit of their status.
type RequestCounter struct{ ByClass [6]atomic.Uint64 }

func (c *RequestCounter) count(ctx *fasthttp.RequestCtx) { c.countStatus(ctx.Response.StatusCode()) }

func (c *RequestCounter) countStatus(status int) {
	if class := status / 100; class < len(c.ByClass) {
		c.ByClass[class].Add(1)
	}
}

// CountUnhandled counts a request for a blob that was refused before the handler, or that has made it panic.
func (m *Counters) CountUnhandled(ctx *fasthttp.RequestCtx) {
	switch {
	case !IsBlob(ctx.Path()):
	case ctx.IsGet(), ctx.IsHead():
		m.Get.count(ctx)
	case ctx.IsPut(), ctx.IsPost():
		m.Put.count(ctx)
	case ctx.IsDelete():
		m.Delete.count(ctx)
	}
}
