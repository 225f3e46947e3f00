package httpx

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"weed/internal/test/testcert"
)

// Load balancers check a port with connections that carry no request, and often end them with a reset.
func TestConnectionWithoutRequestIsNotCounted(t *testing.T) {
	cert, err := testcert.Write(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.LoadX509KeyPair(cert.CertFile, cert.KeyFile)
	if err != nil {
		t.Fatal(err)
	}
	endings := map[string]func(*net.TCPConn) error{
		"close":   (*net.TCPConn).CloseWrite,
		"reset":   func(c *net.TCPConn) error { return errors.Join(c.SetLinger(0), c.Close()) },
		"silence": func(*net.TCPConn) error { return nil },
	}
	for _, c := range []struct {
		name      string
		secure    bool
		text, raw string // raw bypasses TLS
	}{
		{name: "plain"},
		{name: "plain, empty lines", text: "\r\n\r\n"},
		{name: "TLS", secure: true},
		{name: "TLS, empty lines", secure: true, text: "\r\n"},
		{name: "TLS, part of a record", secure: true, raw: "\x17\x03"},
	} {
		for ending, end := range endings {
			t.Run(c.name+", "+ending, func(t *testing.T) {
				t.Parallel()
				var counted atomic.Uint64
				cfg := Config{Handler: hello, Registry: prometheus.NewRegistry(), IdleTimeout: time.Second,
					Unhandled: func(*fasthttp.RequestCtx) { counted.Add(1) }}
				if c.secure {
					cfg.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
				}
				s := start(t, cfg)
				open := func() int {
					s.mu.Lock()
					defer s.mu.Unlock()
					return len(s.conns)
				}
				socket := dial(t, s.addr).TCPConn
				var conn net.Conn = socket
				if c.secure {
					// With TLS 1.2 the server has finished its handshake when the client has.
					secured := tls.Client(socket, &tls.Config{RootCAs: cert.Trust, ServerName: "127.0.0.1", MaxVersion: tls.VersionTLS12})
					if conn = secured; secured.Handshake() != nil {
						t.Fatal(secured.Handshake())
					}
				}
				_, textErr := io.WriteString(conn, c.text)
				_, rawErr := io.WriteString(socket, c.raw)
				eventually(t, "the server has the connection", func() bool { return open() == 1 })
				if err := errors.Join(textErr, rawErr, end(socket)); err != nil {
					t.Fatal(err)
				}
				eventually(t, "the connection has ended", func() bool { return open() == 0 })

				families, err := cfg.Registry.Gather()
				if err != nil {
					t.Fatal(err)
				}
				for _, m := range families[0].GetMetric() {
					counted.Add(m.GetHistogram().GetSampleCount())
				}
				if counted.Load() != 0 {
					t.Errorf("a request was counted: %v", families[0].GetName())
				}
			})
		}
	}
}
