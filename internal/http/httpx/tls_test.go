package httpx

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/test/testcert"
	"weed/internal/wire"
)

// TestTLS keeps a connection under TLS over a time in which it is parked.
func TestTLS(t *testing.T) {
	t.Parallel()
	cert, err := testcert.Write(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.LoadX509KeyPair(cert.CertFile, cert.KeyFile)
	if err != nil {
		t.Fatal(err)
	}
	abandoned := make(chan bool)
	s := start(t, Config{IdleTimeout: 2 * time.Second, TLS: &tls.Config{Certificates: []tls.Certificate{pair}}, Handler: func(ctx *fasthttp.RequestCtx) {
		text, err := io.ReadAll(Stream(ctx))
		fmt.Fprint(ctx, len(text), err, ctx.IsTLS())
		for gone := !ctx.IsPost(); !gone && t.Context().Err() == nil; {
			gone = Abandoned(ctx)
			select {
			case abandoned <- gone:
			case <-t.Context().Done():
			}
		}
	}})
	conn, err := tls.Dial("tcp", s.addr, &tls.Config{RootCAs: cert.Trust})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	answers := bufio.NewReader(conn)
	for range 3 {
		fmt.Fprintf(conn, "PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\n%s", strings.Repeat("x", 100000))
		resp, err := http.ReadResponse(answers, nil)
		if err != nil {
			t.Fatal(err)
		}
		if text, _ := io.ReadAll(resp.Body); string(text) != "100000 <nil> true" {
			t.Errorf("%q", text)
		}
		eventually(t, "fasthttp lets go of the connection", func() bool { return s.fast.GetCurrentConcurrency() == 0 })
	}

	fmt.Fprintf(conn, "POST / HTTP/1.1\r\nHost: x\r\n%s: 1\r\nContent-Length: 1\r\n\r\nx", wire.HeaderWhileConnected)
	if <-abandoned {
		t.Error("a client that waits has abandoned its request")
	}
	_ = conn.Close()
	eventually(t, "the request is abandoned", func() bool { return <-abandoned })

	// TLS has its own end, which the connection below it does not see.
	for rest, want := range map[string]string{
		"Content-Length: 3\r\n\r\nabc": "3 <nil> true", "Content-Length: 9\r\n\r\nabc": "3 unexpected EOF true",
		"Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n": "3 unexpected EOF true",
	} {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			ended, err := tls.Dial("tcp", s.addr, &tls.Config{RootCAs: cert.Trust, MaxVersion: version})
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprint(ended, "PUT / HTTP/1.1\r\nHost: x\r\n", rest)
			_ = ended.CloseWrite()
			if text, _ := io.ReadAll(ended); !strings.HasSuffix(string(text), want) {
				t.Errorf("%q: %q", rest, text)
			}
			_ = ended.Close()
		}
	}

	plain, err := net.Dial("tcp", s.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close()
	fmt.Fprint(plain, get)
	if text, _ := io.ReadAll(plain); strings.Contains(string(text), "200 OK") {
		t.Errorf("served without TLS: %q", text)
	}
}

// TestRefuse answers what the package refuses by itself in the form of the server.
func TestRefuse(t *testing.T) {
	t.Parallel()
	s := start(t, Config{Handler: hello, MaxHeadBytes: 1 << 10, Refuse: func(ctx *fasthttp.RequestCtx, status int, text string) {
		Error(ctx, status, "own: "+text)
	}})
	for status, request := range map[int]string{400: "GET\r\n\r\n", 431: "GET /" + strings.Repeat("x", 1<<10) + " HTTP/1.1\r\nHost: x\r\n\r\n", 505: "GET / HTTP/2.0\r\nHost: x\r\n\r\n"} {
		if a := dial(t, s.addr).send(request).read("GET").want(t, status); !strings.Contains(a.body, "own: ") {
			t.Errorf("%d: %q", status, a.body)
		}
	}
}
