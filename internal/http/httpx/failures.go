package httpx

import (
	"errors"
	"slices"

	"github.com/valyala/fasthttp"

	"weed/internal/cluster/failures"
	"weed/internal/http/budget"
	"weed/internal/wire"
)

// NoteFailure counts a request that has failed by the store's fault. The cause must hold no text of a user.
func (g *Guard) NoteFailure(ctx *fasthttp.RequestCtx, r failures.Request, cause string) {
	if g != nil {
		g.Failures.Fail(r, ctx.LocalAddr().String(), cause)
	}
}

// NoteRefusal counts a request if a budget has refused it, and reports whether that is so.
func (g *Guard) NoteRefusal(ctx *fasthttp.RequestCtx, r failures.Request, err error) bool {
	name, refused := errors.AsType[budget.Name](err)
	if refused {
		g.NoteFailure(ctx, r, causeOfRefusal(name))
	}
	return refused
}

func causeOfRefusal(name budget.Name) string {
	return name.Error() + ": let the clients send fewer requests at once, or add a server"
}

// roles has the role for each Config.Name.
var roles = map[string]string{"master": wire.RoleMaster, "volume": wire.RoleVolume, "filer": wire.RoleFiler, "s3": wire.RoleGateway, "website": wire.RoleGateway}

// noteConnection lets the store's health follow the limit on connections.
func (s *Server) noteConnection(c *conn, refused bool) {
	r := failures.Request{Role: roles[s.cfg.Name], Operation: "connect"}
	if g := s.cfg.Guard; !refused {
		g.NoteSuccess(r)
	} else if g != nil && r.Role != "" {
		g.Failures.Fail(r, c.LocalAddr().String(), causeOfRefusal(budget.Connections))
	}
}

// NoteSuccess notes a request that was served.
func (g *Guard) NoteSuccess(r failures.Request) {
	if g != nil {
		g.Failures.Succeed(r)
	}
}

// IsFault reports whether a status blames the server, and err is none of the kinds that a client can bring about in a healthy store.
func IsFault(status int, err error, blameless []error) bool {
	return status >= fasthttp.StatusInternalServerError && status != fasthttp.StatusNotImplemented &&
		!slices.ContainsFunc(blameless, func(kind error) bool { return errors.Is(err, kind) })
}

// Cause returns the words of a row, without those that one error adds.
func (r *ErrorRow) Cause() string {
	if r.Text == "" {
		return r.Kind.Error()
	}
	return r.Text
}

// Operation returns the method of a request as a word from a fixed set, which may be kept.
func Operation(ctx *fasthttp.RequestCtx) string {
	switch {
	case ctx.IsHead():
		return "HEAD"
	case IsRead(ctx):
		return "read"
	case ctx.IsDelete():
		return "delete"
	}
	return "write"
}
