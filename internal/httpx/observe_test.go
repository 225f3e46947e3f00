package httpx

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/trace"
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
