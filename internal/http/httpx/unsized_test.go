package httpx

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"
)

// numbered writes so many lines, then fails if err says so.
func numbered(n int, err error) func(*bufio.Writer) error {
	return func(out *bufio.Writer) error {
		for i := range n {
			if _, err := fmt.Fprintf(out, "line %d\n", i); err != nil {
				return err
			}
		}
		return err
	}
}

func textOf(n int) string {
	var b strings.Builder
	out := bufio.NewWriter(&b)
	_ = numbered(n, nil)(out)
	_ = out.Flush()
	return b.String()
}

// TestProduce: what is written while it is sent arrives as a whole, with a length if it is short, and by HTTP/1.0 until the
// connection ends.
func TestProduce(t *testing.T) {
	broken := make(chan error, 1)
	s := start(t, Config{Handler: func(ctx *fasthttp.RequestCtx) {
		n := ctx.QueryArgs().GetUintOrZero("n")
		var fails error
		if ctx.QueryArgs().Has("fails") {
			fails = errors.New("the disk is gone")
		}
		if err := Produce(ctx, numbered(n, fails), func(err error) { broken <- err }); err != nil {
			Error(ctx, 500, err.Error())
		}
	}})
	for _, n := range []int{0, 1, 5000, 100_000} {
		for _, version := range []string{"1.0", "1.1"} {
			c := dial(t, s.addr)
			r := c.send(fmt.Sprintf("GET /?n=%d HTTP/%s\r\nHost: a\r\n\r\n", n, version)).read("GET")
			r.want(t, 200)
			if r.body != textOf(n) {
				t.Errorf("%d lines by HTTP/%s: %d bytes", n, version, len(r.body))
			}
			if known := r.ContentLength >= 0; known != (len(r.body) < pieceBytes) {
				t.Errorf("%d lines by HTTP/%s: length %d", n, version, r.ContentLength)
			}
			if version == "1.1" {
				c.send(get).read("GET").want(t, 200) // the connection goes on
			}
		}
	}
	dial(t, s.addr).send("GET /?n=5&fails HTTP/1.1\r\nHost: a\r\n\r\n").read("GET").want(t, 500)
	for _, version := range []string{"1.0", "1.1"} {
		c := dial(t, s.addr).send("GET /?n=100000&fails HTTP/" + version + "\r\nHost: a\r\n\r\n")
		if _, err := io.Copy(io.Discard, c.br); version == "1.0" && err == nil {
			t.Error("an answer by HTTP/1.0 that broke off looks whole")
		}
		if err := <-broken; err == nil || err.Error() != "the disk is gone" {
			t.Errorf("broken off: %v", err)
		}
	}
}

// TestProduceForNobody: a client that goes away ends what is written for it.
func TestProduceForNobody(t *testing.T) {
	ended := make(chan error, 1)
	s := start(t, Config{Handler: func(ctx *fasthttp.RequestCtx) {
		err := Produce(ctx, func(out *bufio.Writer) error {
			for {
				if _, err := out.WriteString("and so on "); err != nil {
					ended <- err
					return err
				}
			}
		}, func(err error) { t.Errorf("a client that went away is told as %v", err) })
		if err != nil {
			t.Error(err)
		}
	}})
	c := dial(t, s.addr).send(get)
	if _, err := io.CopyN(io.Discard, c.br, 1<<20); err != nil {
		t.Fatal(err)
	}
	_ = c.Close()
	if err := <-ended; !errors.Is(err, errGone) {
		t.Errorf("ended with %v", err)
	}
}
