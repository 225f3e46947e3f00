package httpx

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"

	"github.com/valyala/fasthttp"

	"weed/internal/cluster/live"
	"weed/internal/security/auth"
	"weed/internal/wire"
)

// Span returns the span of a request, or nil if nobody listens. A request that succeeds is shown only if its handler has set
// Record.Operation, so health checks and scrapes stay out.
func Span(ctx *fasthttp.RequestCtx) *live.Span {
	if c, ok := connOf(ctx.Conn()); ok {
		return c.span
	}
	return nil
}

// serveTrace answers a request for the live trace, and reports whether it was one.
func (s *Server) serveTrace(ctx *fasthttp.RequestCtx) bool {
	h := &ctx.Request.Header
	if !s.cfg.Traced || !bytes.HasPrefix(h.RequestURI(), []byte(live.Path)) || len(h.Peek(live.Header)) == 0 || !ctx.IsGet() {
		return false
	}
	g := s.cfg.Guard
	// Not Guard.Has: in an open cluster that gives everybody every right, and the trace shows the names in all buckets.
	who := *g.Caller(ctx)
	switch {
	case errors.Is(who.Err, auth.ErrLogin):
		Error(ctx, fasthttp.StatusUnauthorized, who.Err.Error())
	case who.Err != nil:
		Error(ctx, fasthttp.StatusServiceUnavailable, who.Err.Error())
	case who.Proof != BySecret && who.Proof != ByKey:
		Error(ctx, fasthttp.StatusUnauthorized, "the trace needs the secret of the cluster (-secretFile), or the key of a user with the action Admin")
	case !who.May(auth.Administer, ""):
		Error(ctx, fasthttp.StatusForbidden, who.Name+" may not trace: that needs the action Admin, and a lasting key")
	case g.Permit(ctx):
		s.streamTrace(ctx, func() bool { return who.Proof == BySecret || g.Users.User(who.Key).May(auth.Administer, "") })
	}
	if ctx.Response.StatusCode() == fasthttp.StatusUnauthorized {
		ctx.Response.Header.Set(fasthttp.HeaderWWWAuthenticate, Challenge)
	}
	return true
}

func (s *Server) streamTrace(ctx *fasthttp.RequestCtx, allowed func() bool) {
	filter, err := live.ParseFilter(func(name string) string { return string(ctx.QueryArgs().Peek(name)) })
	if err != nil {
		Error(ctx, fasthttp.StatusBadRequest, err.Error())
		return
	}
	listener, err := s.hub.Listen(filter, allowed)
	if err != nil {
		Error(ctx, fasthttp.StatusServiceUnavailable, err.Error())
		return
	}
	if c, ok := connOf(ctx.Conn()); ok {
		c.span = nil // a trace always ends with a broken connection, which is no failure to show in other traces
	}
	Concerns(ctx, "trace")
	ctx.SetContentType(live.ContentType)
	Hurry(ctx) // a listener that has stopped reading must not keep its place
	Unsized(ctx, listener)
}

// describe adds to the span what any request has. The response is ready to be sent.
func (s *Server) describe(ctx *fasthttp.RequestCtx, c *conn) {
	r, status := &c.span.Record, ctx.Response.StatusCode()
	if r.Operation == "" && status < fasthttp.StatusBadRequest {
		c.span = nil
		return
	}
	c.span.Checked()
	r.API, r.Request, r.From, r.Status = cmp.Or(r.API, s.cfg.Name), c.exchange.trace, addressOf(ctx).String(), status
	r.Params, r.BytesIn, r.BytesOut = paramNames(ctx.QueryArgs()), max(0, ctx.Request.Header.ContentLength()), responseBytes(ctx)
	if r.Operation == "" {
		r.Operation = printable(ctx.Method())
	}
	if r.Path == "" {
		r.Path = string(ctx.URI().PathOriginal())
	}
	if who := &c.exchange.caller; r.User == "" && !r.Unverified { // only if the handler has asked, as in the access log
		if r.User = who.Name; who.Proof == ByKey {
			r.AccessKey, _ = auth.CutToken(who.Key)
		}
	}
	// The guard's refusals have their reason in the body. Other errors may quote what an administrator has sent, such as a webhook's URL.
	if status == fasthttp.StatusUnauthorized || status == fasthttp.StatusForbidden {
		var said wire.Error
		if !ctx.Response.IsBodyStream() && json.Unmarshal(ctx.Response.Body(), &said) == nil {
			c.span.Fail(said.Error)
		}
	}
}

// endSpan publishes the request whose response has been sent, or has broken off.
func (c *conn) endSpan() {
	if c.span == nil {
		return
	}
	if c.span.Record.Status != 0 { // else the client left before it had sent a request
		c.srv.hub.Publish(c.span)
	}
	c.span = nil
}
