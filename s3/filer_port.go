package s3

import (
	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/internal/wire"
)

// A Filer shares the gateway's port. It gets the requests that weed's own tools mark as requests for a filer, and checks their
// rights by itself.
type Filer interface {
	Handle(ctx *fasthttp.RequestCtx)
	// Expect answers a request that is refused before its body is sent, and returns true for others.
	Expect(ctx *fasthttp.RequestCtx) (wanted bool)
}

// withFiler returns the settings of the port, with the requests for the filer sent there.
func (s *Server) withFiler(own httpx.Config) httpx.Config {
	if s.filer == nil {
		return own
	}
	forFiler := func(ctx *fasthttp.RequestCtx) bool { return len(ctx.Request.Header.Peek(wire.HeaderForFiler)) > 0 }
	shared := own
	shared.Handler = func(ctx *fasthttp.RequestCtx) {
		if forFiler(ctx) {
			httpx.Untimed(ctx)
			s.filer.Handle(ctx)
		} else {
			own.Handler(ctx)
		}
	}
	shared.Expect = func(ctx *fasthttp.RequestCtx) bool {
		if forFiler(ctx) {
			return s.filer.Expect(ctx)
		}
		return own.Expect(ctx)
	}
	return shared
}
