package httpx

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/valyala/fasthttp"

	"weed/internal/security/secret"
	"weed/internal/security/trust"
)

// dialTrusted connects with a secret.
func dialTrusted(t *testing.T, with *trust.Trust, addr, protocol string) net.Conn {
	t.Helper()
	conn, err := with.Dial(context.Background(), &net.Dialer{Timeout: deadline}, addr, protocol)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

// ask sends a request without a body and returns the status.
func ask(t *testing.T, conn net.Conn, request string) int {
	t.Helper()
	fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: x\r\n\r\n", request)
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	_, _ = io.Copy(io.Discard, resp.Body)
	return resp.StatusCode
}

// TestAccess: with a secret a client gets what is decided for it, and who has the secret gets everything on the same port.
func TestAccess(t *testing.T) {
	t.Parallel()
	common := secret.New()
	listed, err := ParseGuard("127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	foreign, err := ParseGuard("192.0.2.1")
	if err != nil {
		t.Fatal(err)
	}
	access := map[string]Access{"/open": AccessOpen, "/listed": AccessTokens, "/secret": AccessSecret}
	for _, c := range []struct {
		name                               string
		guard                              *Guard
		mode                               trust.Mode
		open, listed, secret, none, header int
	}{
		{"secret", &Guard{}, trust.Required, 200, 401, 401, 401, 403},
		{"listed", listed, trust.Required, 200, 200, 401, 401, 403},
		{"not listed", foreign, trust.Required, 200, 401, 401, 401, 403},
		{"optional", &Guard{}, trust.Optional, 200, 200, 200, 200, 200},
		{"recognised", &Guard{}, trust.Recognised, 200, 200, 200, 200, 200},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			guard := *c.guard
			guard.Trust = trust.New(common, c.mode)
			s := start(t, Config{Handler: hello, Guard: &guard, Access: func(ctx *fasthttp.RequestCtx) (Access, error) {
				return access[string(ctx.Path())], nil
			}})
			secured := dialTrusted(t, trust.New(common, trust.Required), s.addr, trust.HTTP)
			for request, want := range map[string]int{"GET /open": c.open, "GET /listed": c.listed, "GET /secret": c.secret, "GET /none": c.none} {
				plain, err := net.Dial("tcp", s.addr)
				if err != nil {
					t.Fatal(err)
				}
				if got := ask(t, plain, request); got != want {
					t.Errorf("%s: %d, want %d", request, got, want)
				}
				_ = plain.Close()
				if got := ask(t, secured, request); got != 200 {
					t.Errorf("%s with the secret: %d", request, got)
				}
			}
			for _, name := range []string{"Weed-Forwarded", "weed-passed-on"} {
				dial(t, s.addr).send("GET /open HTTP/1.1\r\nHost: x\r\n"+name+": 1\r\n\r\n").read("GET").want(t, c.header)
			}
		})
	}
}

// TestRefusedBeforeBody: who may not send a body does not get to.
func TestRefusedBeforeBody(t *testing.T) {
	t.Parallel()
	s := start(t, Config{Handler: hello, Guard: &Guard{Trust: trust.New(secret.New(), trust.Required)}})
	dial(t, s.addr).send("PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\nExpect: 100-continue\r\n\r\n").read("PUT").want(t, 401)
}

// TestNoSecretThere: a server without TLS says so at once.
func TestNoSecretThere(t *testing.T) {
	t.Parallel()
	s := start(t, Config{Handler: hello})
	if _, err := trust.New(secret.New(), trust.Required).Dial(context.Background(), &net.Dialer{Timeout: deadline}, s.addr, trust.HTTP); !errors.Is(err, trust.ErrOpen) {
		t.Errorf("%v", err)
	}
}

// TestHijackTLS: another protocol goes on under TLS.
func TestHijackTLS(t *testing.T) {
	t.Parallel()
	common := trust.New(secret.New(), trust.Required)
	s := start(t, Config{Guard: &Guard{Trust: common}, Handler: func(ctx *fasthttp.RequestCtx) {
		Hijack(ctx, "echo", func(conn net.Conn) { _, _ = io.Copy(conn, conn) })
	}})
	conn := dialTrusted(t, common, s.addr, trust.HTTP)
	if status := ask(t, conn, "GET /"); status != 101 {
		t.Fatal(status)
	}
	wantEcho(t, conn)
}

func wantEcho(t *testing.T, conn net.Conn) {
	t.Helper()
	text := make([]byte, 4)
	fmt.Fprint(conn, "ping")
	if _, err := io.ReadFull(conn, text); err != nil || string(text) != "ping" {
		t.Errorf("%q, %v", text, err)
	}
}

// TestMuxWithSecret: Raft gets connections of who has the secret only.
func TestMuxWithSecret(t *testing.T) {
	t.Parallel()
	ln, err := Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	guard := &Guard{Trust: trust.New(secret.New(), trust.Required)}
	m := SplitRaft(ln, 0, guard, nil)
	t.Cleanup(func() { _ = m.Close() })
	s := startOn(t, Config{Handler: hello, Guard: guard, Raft: m.Offer}, m.HTTP())

	dial(t, s.addr).send(string(rune(RaftByte)) + "ping").wantClosed()
	conn := dialTrusted(t, guard.Trust, s.addr, trust.Raft)
	fmt.Fprint(conn, string(rune(RaftByte)))
	accepted, err := m.Raft().Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	go func() { _, _ = io.Copy(accepted, accepted) }()
	wantEcho(t, conn)
}
