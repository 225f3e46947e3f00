package httpx

import (
	"html"

	"github.com/valyala/fasthttp"
)

// Redirect sends a client to another place. Servers come and go, and take turns, so nobody may keep the answer, whatever
// its status. The body is for people whose client does not follow.
func Redirect(ctx *fasthttp.RequestCtx, status int, location []byte) {
	h := &ctx.Response.Header
	h.SetBytesV(fasthttp.HeaderLocation, location)
	h.Set(fasthttp.HeaderCacheControl, "no-store")
	h.SetContentType("text/html; charset=utf-8")
	ctx.Response.SetStatusCode(status)
	shown := html.EscapeString(string(location))
	b := make([]byte, 0, 2*len(shown)+64)
	b = append(append(b, `This is at <a href="`...), shown...)
	b = append(append(b, `">`...), shown...)
	ctx.Response.SetBodyRaw(append(b, "</a>\n"...))
}
