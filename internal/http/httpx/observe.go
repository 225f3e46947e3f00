package httpx

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"weed/internal/cluster/trace"
)

const (
	// slow is from when on a request is logged.
	slow = time.Second
	// slowLines bounds such lines in one second: when a disk hangs, all requests are slow.
	slowLines = 10
)

// Trace returns the id of a request: its sender's, or a new one. The answer has it then.
func Trace(ctx *fasthttp.RequestCtx) string {
	e := exchangeOf(ctx)
	if e.trace != "" {
		return e.trace
	}
	if given := ctx.Request.Header.Peek(trace.Header); trace.Valid(given) {
		e.trace = string(given)
	} else {
		e.trace = trace.New()
	}
	return e.trace
}

// Untimed keeps a request out of weed_request_seconds. A slow request is still logged.
func Untimed(ctx *fasthttp.RequestCtx) { exchangeOf(ctx).untimed = true }

// observe measures a request whose response is ready to be sent.
func (s *Server) observe(ctx *fasthttp.RequestCtx) {
	c, ok := connOf(ctx.Conn())
	if !ok {
		return
	}
	took := time.Since(c.began)
	s.observer.observe(ctx, took, s.log)
	if g := s.cfg.Guard; g != nil && g.AccessLog != nil {
		s.logAccess(ctx, took)
	}
	if c.span != nil {
		s.describe(ctx, c)
	}
}

// observer measures and logs how long requests take.
type observer struct {
	reads, writes prometheus.Observer
	second, lines atomic.Int64 // in which slow requests were last logged, and how many
}

func newObserver(server string, registry *prometheus.Registry) *observer {
	all := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "weed_request_seconds", ConstLabels: prometheus.Labels{"server": server},
		Help: "Time from the first byte of a request to the beginning of its response.", Buckets: prometheus.ExponentialBuckets(125e-6, 2, 18)}, []string{"kind"})
	if registry != nil {
		registry.Unregister(all) // a volume server that gets another name serves a second time
		registry.MustRegister(all)
	}
	return &observer{reads: all.WithLabelValues("read"), writes: all.WithLabelValues("write")}
}

// observe ends a request. One that is quick, and goes to no other server, gets no id: nothing could be found by it.
func (o *observer) observe(ctx *fasthttp.RequestCtx, took time.Duration, log *slog.Logger) {
	switch {
	case exchangeOf(ctx).untimed:
	case IsRead(ctx):
		o.reads.Observe(took.Seconds())
	default:
		o.writes.Observe(took.Seconds())
	}
	if took < slow && exchangeOf(ctx).trace == "" && len(ctx.Request.Header.Peek(trace.Header)) == 0 {
		return
	}
	id, level, text := Trace(ctx), slog.LevelDebug, "request"
	ctx.Response.Header.Set(trace.Header, id)
	if took >= slow {
		if now := time.Now().Unix(); o.second.Swap(now) != now {
			o.lines.Store(0)
		}
		if o.lines.Add(1) <= slowLines {
			level, text = slog.LevelInfo, "slow request"
		}
	}
	if log.Enabled(context.Background(), level) { // without the query, which may have a token
		log.Log(context.Background(), level, text, "request", id, "method", string(ctx.Method()), "path", string(ctx.Path()),
			"status", ctx.Response.StatusCode(), "took", took)
	}
}
