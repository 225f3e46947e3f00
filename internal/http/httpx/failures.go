package httpx

import (
	"errors"
	"slices"

	"github.com/valyala/fasthttp"

	"weed/internal/cluster/failures"
)

// NoteFailure counts a request that has failed by the store's fault. The cause must hold no text of a user.
func (g *Guard) NoteFailure(ctx *fasthttp.RequestCtx, r failures.Request, cause string) {
	if g != nil {
		g.Failures.Fail(r, ctx.LocalAddr().String(), cause)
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
