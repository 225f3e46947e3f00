package httpx

import (
	"fmt"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"
)

// TestLongHeads: a head that is longer than the usual buffer is read all the same, up to the limit, also behind others.
func TestLongHeads(t *testing.T) {
	s := start(t, Config{MaxHeadBytes: 100 << 10, Handler: func(ctx *fasthttp.RequestCtx) {
		b, err := ReadBody(ctx, NewBudget(0, 0), 1<<20)
		if err != nil {
			t.Error(err)
			return
		}
		defer b.Release()
		ctx.SetBodyString(fmt.Sprint(len(ctx.Request.Header.Peek("X")), " ", string(b.Bytes)))
	}})
	long := func(n int) string {
		return "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\nX: " + strings.Repeat("x", n) + "\r\n\r\nbody"
	}
	c := dial(t, s.addr)
	for _, n := range []int{10, usualHeadBytes - 70, usualHeadBytes, 90_000, 20, 50_000} {
		if r := c.send(long(n)).read("PUT"); r.body != fmt.Sprint(n, " body") {
			t.Fatalf("a field of %d bytes: %.100q", n, r.body)
		}
	}
	c = dial(t, s.addr).send(long(10) + long(20_000) + long(30) + long(60_000))
	for _, n := range []int{10, 20_000, 30, 60_000} {
		if r := c.read("PUT"); r.body != fmt.Sprint(n, " body") {
			t.Fatalf("a field of %d bytes, behind others: %.100q", n, r.body)
		}
	}
	dial(t, s.addr).send(long(110_000)).read("PUT").want(t, 431)
}
