package httpx

import (
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/security/audit"
	"weed/internal/security/auth"
)

// maxAuditNames bounds the names in one event. It is what one request of S3 can delete.
const maxAuditNames = 1001

// Audits reports whether requests are written to an audit log.
func (g *Guard) Audits() bool { return g != nil && g.Audit != nil }

// Concerns adds to the audit log what a request is about, where its path does not say that. The request is logged then, whatever
// its method.
func Concerns(ctx *fasthttp.RequestCtx, name string) {
	if e := exchangeOf(ctx); len(e.names) < maxAuditNames {
		e.names = append(e.names, name)
	}
}

// IsRead reports whether the method of a request is one that changes nothing.
func IsRead(ctx *fasthttp.RequestCtx) bool { return ctx.IsGet() || ctx.IsHead() || ctx.IsOptions() }

// audit logs a request that was answered, if it was to change something, was forbidden, or had a wrong login.
func (s *Server) audit(ctx *fasthttp.RequestCtx) {
	g := s.cfg.Guard
	if !g.Audits() {
		return
	}
	e := exchangeOf(ctx)
	if len(e.names) == 0 && e.caller.Name != wrongLogin && ctx.Response.StatusCode() != fasthttp.StatusForbidden && !s.cfg.Changes(ctx) {
		return
	}
	who := g.Caller(ctx)
	event := audit.Event{Time: time.Now().UTC(), Server: s.cfg.Name, Who: who.Name, From: addressOf(ctx).String(), Method: string(ctx.Method()),
		Path: string(ctx.Path()), Params: auditParams(ctx.QueryArgs()), Names: e.names, Status: ctx.Response.StatusCode()}
	if who.Proof == ByKey {
		event.AccessKey, _ = auth.CutToken(who.Key)
	}
	if e.hasForm {
		event.Params = strings.Trim(event.Params+"&"+auditParams(ctx.PostArgs()), "&")
	}
	event.Path, event.Params = withoutLink(event.Path, event.Status), withoutLink(event.Params, event.Status)
	for i, name := range event.Names {
		event.Names[i] = withoutLink(name, event.Status)
	}
	g.Audit.Write(&event)
}
