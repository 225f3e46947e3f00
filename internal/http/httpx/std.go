package httpx

import (
	"net/http"
	"net/url"

	"github.com/valyala/fasthttp"
)

// Std serves a cold page, such as the metrics, with a handler of the standard library. The handler gets no body. fasthttp's own
// adaptor would read a body of any size into memory.
func Std(h http.Handler) fasthttp.RequestHandler {
	return func(ctx *fasthttp.RequestCtx) {
		r := &http.Request{Method: string(ctx.Method()), Header: http.Header{}, Body: http.NoBody,
			URL: &url.URL{Path: string(ctx.Path()), RawQuery: string(ctx.URI().QueryString())}}
		for name, value := range ctx.Request.Header.All() {
			r.Header.Add(string(name), string(value))
		}
		w := stdWriter{ctx, http.Header{}}
		h.ServeHTTP(w, r)
		for name := range w.header {
			ctx.Response.Header.Set(name, w.header.Get(name))
		}
	}
}

// stdWriter collects a response, which fasthttp sends when the handler has returned.
type stdWriter struct {
	ctx    *fasthttp.RequestCtx
	header http.Header
}

func (w stdWriter) Header() http.Header         { return w.header }
func (w stdWriter) WriteHeader(status int)      { w.ctx.SetStatusCode(status) }
func (w stdWriter) Write(b []byte) (int, error) { return w.ctx.Write(b) }
