package httpapi

import (
	"bytes"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
)

var consolePath = []byte("/ui/")

// looksForConsole reports whether a browser asks for a path that redirects to the console. SeaweedFS has its page at /ui/index.html.
func looksForConsole(ctx *fasthttp.RequestCtx) bool {
	switch string(ctx.Path()) {
	case "/":
		// Java's own client asks for text/html by default.
		accept := ctx.Request.Header.Peek(fasthttp.HeaderAccept)
		return bytes.HasPrefix(accept, []byte("text/html")) && !bytes.HasPrefix(ctx.UserAgent(), []byte("Java"))
	case "/ui", "/ui/index.html":
		return true
	}
	return false
}

// withConsole puts the console in front of a server's routes. The console has its own logins.
func withConsole(cfg httpx.Config, console fasthttp.RequestHandler) httpx.Config {
	if console == nil {
		return cfg
	}
	route, access := cfg.Handler, cfg.Access
	cfg.Handler = func(ctx *fasthttp.RequestCtx) {
		switch {
		case looksForConsole(ctx):
			httpx.Redirect(ctx, fasthttp.StatusFound, consolePath)
		case bytes.HasPrefix(ctx.Path(), consolePath):
			console(ctx)
		default:
			route(ctx)
		}
	}
	cfg.Access = func(ctx *fasthttp.RequestCtx) (httpx.Access, error) {
		if !looksForConsole(ctx) && !bytes.HasPrefix(ctx.Path(), consolePath) {
			return access(ctx)
		}
		if !httpx.IsRead(ctx) { // like a key, the form token replaces an address on the allow list
			httpx.SetCaller(ctx, httpx.Caller{Proof: httpx.ByToken, Name: "a visitor of the console"})
		}
		return httpx.AccessOpen, nil
	}
	return cfg
}
