package httpx

import (
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/security/audit"
)

// logAccess writes the line of a request whose response is ready to be sent.
func (s *Server) logAccess(ctx *fasthttp.RequestCtx, took time.Duration) {
	e := exchangeOf(ctx)
	s.cfg.Guard.AccessLog.WriteAccess(&audit.Access{
		Time: time.Now().UTC(), Server: s.cfg.Name, From: addressOf(ctx).String(),
		Who:    e.caller.Name, // only if the handler has asked: a check here would count and delay wrong logins
		Method: string(ctx.Method()), Host: Host(ctx), Path: withoutLink(string(ctx.URI().PathOriginal()), ctx.Response.StatusCode()),
		Params: paramNames(ctx.QueryArgs()), Status: ctx.Response.StatusCode(), BytesIn: max(0, ctx.Request.Header.ContentLength()), BytesOut: responseBytes(ctx),
		Seconds: float64(took.Microseconds()) / 1e6, Request: e.trace, UserAgent: string(ctx.UserAgent()),
	})
}

// responseBytes returns the length of the response's body, or 0 if that is not known yet.
func responseBytes(ctx *fasthttp.RequestCtx) int {
	switch r := &ctx.Response; {
	case ctx.IsHead():
		return 0
	case r.IsBodyStream():
		return max(0, r.Header.ContentLength())
	default:
		return len(r.Body())
	}
}
