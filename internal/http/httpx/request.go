package httpx

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"

	"github.com/valyala/fasthttp"

	"weed/internal/wire"
)

// handle wraps the handler: guard, declared size, panics, the last answer of a drain.
func (s *Server) handle(ctx *fasthttp.RequestCtx) {
	if c, ok := connOf(ctx.Conn()); ok {
		c.phase, c.exchange = phaseBody, exchange{}
		c.unread = ctx.Request.IsBodyStream()
	}
	defer s.observe(ctx) // last, so that it sees the response to a panic
	defer s.recovered(ctx)
	if s.refuse(ctx) == 0 && !s.cfg.Guard.preflight(ctx) {
		if !s.serveTrace(ctx) {
			s.cfg.Handler(ctx)
		}
	} else {
		s.cfg.Unhandled(ctx)
	}
	s.cfg.Guard.share(ctx)
	s.audit(ctx)
}

// recovered ends a handler. It is to be deferred.
func (s *Server) recovered(ctx *fasthttp.RequestCtx) {
	if r := recover(); r != nil {
		s.panicked(ctx, r)
	}
	if s.draining.Load() {
		ctx.SetConnectionClose()
	}
}

// refuse answers a request that the handler need not see, and returns the status it gave, or 0.
func (s *Server) refuse(ctx *fasthttp.RequestCtx) int {
	h := &ctx.Request.Header
	if !bytes.HasPrefix(h.Protocol(), httpOne) {
		ctx.SetConnectionClose()
		s.cfg.Refuse(ctx, fasthttp.StatusHTTPVersionNotSupported, "this server speaks HTTP/1.1 and HTTP/1.0")
		return fasthttp.StatusHTTPVersionNotSupported
	}
	if h.ConnectionClose() && FramedTwice(h.RawHeaders()) { // fasthttp closes the connection after such a request
		ctx.SetConnectionClose()
		s.cfg.Refuse(ctx, fasthttp.StatusBadRequest, FramedTwiceText)
		return fasthttp.StatusBadRequest
	}
	if status := s.admits(ctx); status != 0 {
		return status
	}
	if g := s.cfg.Guard; g != nil && !s.cfg.Signed && g.guards(ctx, s.cfg.NamesAreFree) && !g.Permit(ctx) {
		return fasthttp.StatusForbidden
	}
	if status := s.refuseStranger(ctx); status != 0 {
		return status
	}
	if limit := s.cfg.MaxBodyBytes; limit > 0 && int64(ctx.Request.Header.ContentLength()) > limit {
		row := bodyErrors.Find(ErrTooLarge)
		s.cfg.Refuse(ctx, row.Status, row.Text)
		return row.Status
	}
	return 0
}

// httpOne begins every version that is served: a later minor one is answered as what is known (RFC 9110 section 2.5).
var httpOne = []byte("HTTP/1.")

// FramedTwiceText is what a client is told whose request is framed twice.
const FramedTwiceText = "Transfer-Encoding and Content-Length in one request: send one of them"

// FramedTwice reports whether a request head has both a Transfer-Encoding and a Content-Length. Whoever stands between
// the client and this server may have taken the one for the body's end where fasthttp takes the other (RFC 9112
// section 6.3).
func FramedTwice(head []byte) bool {
	coded, sized := false, false
	for line := range bytes.SplitSeq(head, []byte{'\n'}) {
		name, _, _ := bytes.Cut(line, []byte{':'})
		coded = coded || bytes.EqualFold(name, []byte(fasthttp.HeaderTransferEncoding))
		sized = sized || bytes.EqualFold(name, []byte(fasthttp.HeaderContentLength))
	}
	return coded && sized
}

// expect decides on "Expect: 100-continue". A refusal carries its answer, and the connection closes.
func (s *Server) expect(ctx *fasthttp.RequestCtx) int {
	c, ok := connOf(ctx.Conn())
	if ok {
		c.phase, c.exchange = phaseBody, exchange{}
	}
	if s.mayContinue(ctx) {
		return fasthttp.StatusContinue
	}
	if ok {
		c.unread = true // the client may send the body all the same
	}
	s.observe(ctx)
	return ctx.Response.StatusCode()
}

// mayContinue answers the request, or returns true.
func (s *Server) mayContinue(ctx *fasthttp.RequestCtx) (may bool) {
	defer s.recovered(ctx)
	if s.refuse(ctx) != 0 {
		s.cfg.Unhandled(ctx)
	} else if s.cfg.Expect == nil || s.cfg.Expect(ctx) {
		return true
	}
	s.cfg.Guard.share(ctx)
	s.audit(ctx)
	return false
}

func (s *Server) panicked(ctx *fasthttp.RequestCtx, r any) {
	s.log.Error("a handler panicked", "method", string(ctx.Method()), "path", string(ctx.Path()),
		"panic", fmt.Sprint(r), "stack", string(debug.Stack()))
	ctx.Response.Reset()
	ctx.Response.Header.SetNoDefaultContentType(true)
	if c, ok := connOf(ctx.Conn()); ok && c.tail != nil {
		_ = c.tail.Close()
		c.tail = nil
	}
	ctx.SetConnectionClose()
	s.cfg.Refuse(ctx, fasthttp.StatusInternalServerError, "the server failed on this request: see its log")
	s.cfg.Unhandled(ctx)
}

// EndedEarlyText is what a client is told whose request ends before the handler can be called: that waits for the body's first byte.
const EndedEarlyText = "the request ended early: send it again"

// malformed answers what fasthttp can't parse or receive; the connection closes after it.
func (s *Server) malformed(ctx *fasthttp.RequestCtx, err error) {
	if c, ok := connOf(ctx.Conn()); ok {
		if c.rereads(err) {
			return
		}
		c.unread, c.exchange = true, exchange{}
	}
	var small *fasthttp.ErrSmallBuffer
	var status int
	var text string
	switch {
	case errors.As(err, &small):
		status, text = fasthttp.StatusRequestHeaderFieldsTooLarge,
			fmt.Sprintf("the request header is larger than %d bytes: shorten the URL or the headers", s.cfg.MaxHeadBytes)
	case errors.Is(err, fasthttp.ErrBodyTooLarge):
		row := bodyErrors.Find(ErrTooLarge)
		status, text = row.Status, row.Text
	case errors.Is(err, os.ErrDeadlineExceeded) && s.draining.Load():
		status, text = fasthttp.StatusServiceUnavailable, "the server is shutting down: try again"
	case errors.Is(err, os.ErrDeadlineExceeded):
		status, text = fasthttp.StatusRequestTimeout, "the request did not arrive in time: send it faster"
	case errors.Is(err, io.ErrUnexpectedEOF):
		status, text = fasthttp.StatusBadRequest, EndedEarlyText
	default:
		status, text = fasthttp.StatusBadRequest, "malformed HTTP request: check the request line and the headers"
	}
	ctx.Response.SkipBody = ctx.IsHead()
	Span(ctx).Fail(text)
	s.cfg.Refuse(ctx, status, text)
	s.cfg.Unhandled(ctx)
	s.observe(ctx)
}

// Abandoned reports whether the client of a request with wire.HeaderWhileConnected has gone.
func Abandoned(ctx *fasthttp.RequestCtx) bool {
	if len(ctx.Request.Header.Peek(wire.HeaderWhileConnected)) == 0 {
		return false
	}
	c, ok := connOf(ctx.Conn())
	// Under TLS an alert comes before the end. Such a client sends nothing else after its request.
	return ok && (ended(c.raw) || c.isTLS && !c.unread && c.readable())
}
