package s3

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"weed/filer/store"
	"weed/s3/access"
)

// pages are the server's own, by path. The names are valid ones of buckets: a request that is signed or has a query is
// about the bucket. Those of MinIO keep the health checks that people have.
var pages = map[string]func(*Server, *fasthttp.RequestCtx){
	"/healthz":              alive,
	"/readyz":               (*Server).serveReady,
	"/metrics":              (*Server).serveMetrics,
	"/minio/health/live":    alive,
	"/minio/health/ready":   (*Server).serveReady,
	"/minio/health/cluster": (*Server).serveReady,
}

// servePage answers a request for a page of the server's own, and reports whether it was one.
func (s *Server) servePage(ctx *fasthttp.RequestCtx) bool {
	h := &ctx.Request.Header
	uri := h.RequestURI()
	if len(uri) > len("/minio/health/cluster") || len(uri) < len("/readyz") || !ctx.IsGet() && !ctx.IsHead() {
		return false
	}
	page := pages[string(uri)]
	if page == nil || bytes.HasPrefix(h.Peek(fasthttp.HeaderAuthorization), []byte("AWS")) {
		return false
	}
	page(s, ctx)
	return true
}

func (s *Server) serveMetrics(ctx *fasthttp.RequestCtx) { s.scrape(ctx) }

// isLostBrowser reports whether a request for the list of buckets is from a person who looks for the console.
func (c *exchange) isLostBrowser() bool {
	return c.Who.Name == access.Anonymous && c.server.console != nil &&
		strings.HasPrefix(c.Get("accept"), "text/html") && strings.HasPrefix(c.Get("user-agent"), "Mozilla/")
}

// alive says that the process is up.
func alive(_ *Server, ctx *fasthttp.RequestCtx) {
	ctx.Response.Header.SetContentType("application/json")
	ctx.Response.SetBodyString("{}")
}

// serveReady says whether the store answers.
func (s *Server) serveReady(ctx *fasthttp.RequestCtx) {
	limited, cancel := context.WithTimeout(s.life, 2*time.Second)
	defer cancel()
	if err := s.buckets.Ping(limited); err != nil {
		s.log.Debug("not ready", "error", err)
		ctx.Response.Header.Set("Retry-After", "2")
		ctx.Response.Header.SetContentType("application/json")
		ctx.SetStatusCode(http.StatusServiceUnavailable)
		text := "the store of the buckets does not respond, or refuses writes"
		if errors.Is(err, store.ErrDamaged) {
			text = store.DamageAdvice
		} else if errors.Is(err, store.ErrDiskFailed) {
			text = store.ErrDiskFailed.Error()
		}
		ctx.Response.SetBodyString(`{"error":"` + text + `"}`)
		return
	}
	alive(s, ctx)
}
