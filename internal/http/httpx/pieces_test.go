package httpx

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/valyala/fasthttp"
)

// A body beyond the limit comes as a stream of all its bytes, and holds no memory after its beginning was read.
func TestReadOrStream(t *testing.T) {
	const limit = 300_000
	budget := NewBudget(1<<20, 0)
	s := start(t, Config{Handler: func(ctx *fasthttp.RequestCtx) {
		b, r, err := ReadOrStream(ctx, budget, limit)
		if err != nil {
			fail(ctx, err)
			return
		}
		if r == nil {
			defer b.Release()
			ctx.SetBody(b.Bytes)
			return
		}
		defer r.Close()
		all, err := io.ReadAll(r)
		if err != nil || budget.InUse() != 0 {
			t.Errorf("%v, %d bytes in use", err, budget.InUse())
		}
		ctx.SetStatusCode(202)
		ctx.SetBody(all)
	}})
	c := dial(t, s.addr)
	for n, status := range map[int]int{0: 200, limit: 200, limit + 1: 202, 5 * limit: 202} {
		body := strings.Repeat("0123456789abcdef!", n/17+1)[:n]
		for _, request := range []string{put(n) + body, chunkedHead + chunked(body, 70_001)} {
			c.send(request)
			if r := c.read("PUT").want(t, status); r.body != body {
				t.Fatalf("%d bytes: the body differs", n)
			}
		}
	}
	eventually(t, "all is given back", func() bool { return budget.InUse() == 0 })
}

func TestHold(t *testing.T) {
	budget := NewBudget(1<<20, time.Nanosecond)
	a, err := budget.Hold(1 << 19)
	if err != nil || len(a.Bytes) != 1<<19 {
		t.Fatal(err)
	}
	a.Bytes[1<<19-1] = 1
	if _, err := budget.Hold(1<<19 + 1); !errors.Is(err, ErrBusy) {
		t.Errorf("more than is free: %v", err)
	}
	if _, err := budget.Hold(1<<20 + 1); !errors.Is(err, ErrTooLarge) {
		t.Errorf("more than there is: %v", err)
	}
	a.Release()
	if budget.InUse() != 0 {
		t.Errorf("%d bytes in use", budget.InUse())
	}
}
