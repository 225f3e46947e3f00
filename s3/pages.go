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
	"weed/internal/cluster/clusterid"
	"weed/internal/http/httpx"
	"weed/s3/access"
)

// pages are the server's own, by path. The names are valid ones of buckets: a request that is signed or has a query is about the bucket.
var pages = map[string]func(*Server, *fasthttp.RequestCtx){
	"/healthz": alive,
	"/readyz":  (*Server).serveReady,
	"/metrics": (*Server).serveMetrics,
}

// minioPages keep the health checks that people have. They follow minioHealth, and may have a query.
var minioPages = map[string]func(*Server, *fasthttp.RequestCtx){
	"live":         (*Server).serveStarted,
	"ready":        (*Server).serveReady,
	"cluster":      orMaintenance((*Server).serveReady),
	"cluster/read": orMaintenance((*Server).serveReadable),
}

const minioHealth = "/minio/health/"

// servePage answers a request for a page of the server's own, and reports whether it was one.
func (s *Server) servePage(ctx *fasthttp.RequestCtx) bool {
	h := &ctx.Request.Header
	var page func(*Server, *fasthttp.RequestCtx)
	if rest, isMinIO := bytes.CutPrefix(h.RequestURI(), []byte(minioHealth)); isMinIO {
		if name, _, hasQuery := bytes.Cut(rest, []byte("?")); !hasQuery || !s.asksForObject(ctx) {
			page = minioPages[string(name)]
		}
	} else if len(rest) <= len("/healthz") {
		page = pages[string(rest)]
	}
	if page == nil || !ctx.IsGet() && !ctx.IsHead() || bytes.HasPrefix(h.Peek(fasthttp.HeaderAuthorization), []byte("AWS")) {
		return false
	}
	httpx.Untimed(ctx)
	page(s, ctx)
	return true
}

// asksForObject reports whether a request with a query is a presigned link, names a version, or has its bucket in the host.
func (s *Server) asksForObject(ctx *fasthttp.RequestCtx) bool {
	query := ctx.QueryArgs()
	return query.Has("X-Amz-Signature") || query.Has("Signature") || query.Has("versionId") || s.hostNamesBucket(ctx)
}

// maintenanceTimeout is longer than the masters take to give up.
const maintenanceTimeout = 5 * time.Second

// orMaintenance adds MinIO's question whether this machine may stop. The page is open, so the reason is only logged.
func orMaintenance(page func(*Server, *fasthttp.RequestCtx)) func(*Server, *fasthttp.RequestCtx) {
	return func(s *Server, ctx *fasthttp.RequestCtx) {
		if page(s, ctx); string(ctx.QueryArgs().Peek("maintenance")) != "true" {
			return
		}
		if ctx.Response.StatusCode() == http.StatusOK {
			limited, cancel := context.WithTimeout(s.life, maintenanceTimeout)
			defer cancel()
			err := s.mayStop(limited)
			if err == nil {
				return
			}
			s.log.Debug("this machine may not stop", "reason", err)
			ctx.Response.SetBodyString(`{"error":"clients may fail if this machine stops: the cluster has fewer than three masters, or weed health -synced says why"}`)
		}
		ctx.SetStatusCode(http.StatusPreconditionFailed)
	}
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

// serveStarted asks no store, but waits for Config.Buckets: Compose files start their applications when MinIO's "live" passes.
func (s *Server) serveStarted(ctx *fasthttp.RequestCtx) {
	s.serveCheck(ctx, func(context.Context) error { return nil })
}

var errLacksBuckets = errors.New("the buckets that the start asks for do not exist yet: the log says why")

// serveReady says whether the store answers, and takes writes. It waits for the masters as a write does, so a start causes no alarm.
func (s *Server) serveReady(ctx *fasthttp.RequestCtx) {
	s.serveCheck(ctx, func(limited context.Context) error {
		if err := s.buckets.Ping(limited); err != nil {
			return err
		}
		return s.cfg.Guard.Store().AwaitConfirmation(limited)
	})
}

// serveReadable says whether the store answers reads.
func (s *Server) serveReadable(ctx *fasthttp.RequestCtx) {
	s.serveCheck(ctx, func(limited context.Context) error {
		_, err := s.buckets.Buckets(limited, "", "", 1)
		return err
	})
}

func (s *Server) serveCheck(ctx *fasthttp.RequestCtx, check func(context.Context) error) {
	limited, cancel := context.WithTimeout(s.life, 2*time.Second)
	defer cancel()
	err := check(limited)
	if err == nil && s.lacksBuckets.Load() {
		err = errLacksBuckets
	}
	if err != nil {
		s.log.Debug("not ready", "error", err)
		ctx.Response.Header.Set("Retry-After", "2")
		ctx.Response.Header.SetContentType("application/json")
		ctx.SetStatusCode(http.StatusServiceUnavailable)
		text := "the store of the buckets does not respond, or refuses writes"
		if errors.Is(err, store.ErrDamaged) {
			text = store.DamageAdvice
		} else if errors.Is(err, store.ErrDiskFailed) {
			text = store.ErrDiskFailed.Error()
		} else if errors.Is(err, errLacksBuckets) || errors.Is(err, clusterid.ErrInDoubt) || errors.Is(err, clusterid.ErrLacksKeys) {
			text = err.Error()
		}
		ctx.Response.SetBodyString(`{"error":"` + text + `"}`)
		return
	}
	alive(s, ctx)
}
