package httpx

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"weed/internal/cluster/trace"
)

func TestSlowRequestsAreLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		o := newObserver("test", nil)
		answer := func(given string, took time.Duration) string {
			var ctx fasthttp.RequestCtx
			ctx.Request.SetRequestURI("/a?jwt=token")
			ctx.Request.Header.Set(trace.Header, given)
			o.observe(&ctx, took, slog.New(slog.NewTextHandler(&log, nil)))
			return string(ctx.Response.Header.Peek(trace.Header))
		}
		if none, own, other := answer("", 0), answer("My-1", 0), answer("<a>", 0); none != "" || own != "My-1" || len(other) != 16 || log.Len() > 0 {
			t.Errorf("%q, %q, %q, %s", none, own, other, &log)
		}
		for range 2 * slowLines {
			answer("", slow)
		}
		time.Sleep(time.Second)
		id := answer("", slow)
		if text := log.String(); strings.Count(text, "slow request") != slowLines+1 || !strings.Contains(text, "request="+id+" ") || strings.Contains(text, "token") {
			t.Error(text)
		}
	})
}

// A request counts once, with the time that it took, however it ends.
func TestRequestsAreTimed(t *testing.T) {
	const delay = 30 * time.Millisecond
	work := func(ctx *fasthttp.RequestCtx) {
		<-time.After(delay) // the cause that is measured
		if string(ctx.Path()) == "/panic" {
			panic("on purpose")
		}
		Error(ctx, 409, "no")
	}
	for name, request := range map[string]string{
		"handled":                 get,
		"panicked":                "GET /panic HTTP/1.1\r\nHost: h\r\n\r\n",
		"refused before the body": "PUT /x HTTP/1.1\r\nHost: h\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n",
		"the body never begins":   "PUT /x HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			registry := prometheus.NewRegistry()
			cfg := Config{Handler: work, Registry: registry, Expect: func(ctx *fasthttp.RequestCtx) bool { work(ctx); return false }}
			if name == "the body never begins" {
				cfg.IdleTimeout = 10 * delay
			}
			var unhandled atomic.Int32
			cfg.Unhandled = func(ctx *fasthttp.RequestCtx) { unhandled.Add(int32(ctx.Response.StatusCode())) }
			c := dial(t, start(t, cfg).addr)
			sent := time.Now()
			c.send(request).read("GET")
			waited := time.Since(sent)
			if want := map[string]int32{"panicked": 500, "the body never begins": 408}[name]; unhandled.Load() != want {
				t.Errorf("Unhandled got %d, want %d", unhandled.Load(), want)
			}
			families, err := registry.Gather()
			if err != nil {
				t.Fatal(err)
			}
			var count uint64
			var sum float64
			for _, m := range families[0].GetMetric() {
				count += m.GetHistogram().GetSampleCount()
				sum += m.GetHistogram().GetSampleSum()
			}
			if count != 1 || sum < delay.Seconds() || sum > waited.Seconds() {
				t.Errorf("%d requests took %g s, want one that took between %v and %v", count, sum, delay, waited)
			}
		})
	}
}
