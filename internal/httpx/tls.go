package httpx

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/trust"
)

// tlsByte begins every connection of TLS (RFC 8446 section 5.1: a handshake record). No request begins so.
const tlsByte = 0x16

// tlsConn is what fasthttp sees of a connection under TLS. The deadlines stay those of the conn below it.
type tlsConn struct {
	*tls.Conn
	under *conn
}

// connOf returns the conn that fasthttp serves, directly or under TLS.
func connOf(nc net.Conn) (*conn, bool) {
	switch c := nc.(type) {
	case *conn:
		return c, true
	case *tlsConn:
		return c.under, true
	}
	return nil, false
}

// errNoTLS is for a client that asks for TLS where there is none.
var errNoTLS = errors.New("this server has neither a certificate nor a secret")

// noTLS tells a client at once that it speaks TLS to a server that does not: fasthttp would wait for the end of a line.
func (c *conn) noTLS() error {
	const body = `{"error":"this server speaks no TLS: it has neither a certificate nor a secret"}`
	c.unread = true
	_, err := fmt.Fprintf(c, "HTTP/1.1 400 Bad Request\r\nDate: %s\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s",
		time.Now().UTC().Format(http.TimeFormat), len(body), body)
	return errors.Join(errNoTLS, err, c.Close())
}

// tlsConfig returns the settings of a connection: who asks for trust.Name has to prove that it has the secret of the
// cluster, anybody else gets Config.TLS. It is nil if there is neither.
func (s *Server) tlsConfig() *tls.Config {
	t := s.cfg.Guard.Secret()
	if t == nil {
		return s.cfg.TLS
	}
	cluster := t.Server()
	if s.cfg.TLS == nil {
		return cluster
	}
	public := s.cfg.TLS.Clone()
	public.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if hello.ServerName == trust.Name {
			return cluster, nil
		}
		return nil, nil // public itself
	}
	return public
}

// handOver gives a connection away that is not for HTTP.
func (s *Server) handOver(t *tlsConn) bool {
	if !t.under.trusted || s.cfg.Raft == nil || t.ConnectionState().NegotiatedProtocol != trust.Raft {
		return false
	}
	t.under.taken = true
	s.cfg.Raft(t.take())
	return true
}

// take returns the connection without deadlines, for somebody else. It is marked as taken before: after a hijack the
// goroutine that has served it reads the mark at this time.
func (t *tlsConn) take() net.Conn {
	_ = t.under.TCPConn.SetDeadline(time.Time{}) // who can't is closed, which reading tells
	return t.Conn
}

// Trusted reports whether the other end of the request's connection has proved that it has the secret of the cluster.
func Trusted(ctx *fasthttp.RequestCtx) bool {
	c, ok := connOf(ctx.Conn())
	return ok && c.trusted
}

// shakeHands begins TLS. It has the time of a request's head.
func (c *conn) shakeHands(cfg *tls.Config) (*tlsConn, error) {
	if cfg == nil {
		return nil, c.noTLS()
	}
	t := &tlsConn{Conn: tls.Server(c, cfg), under: c}
	c.isTLS, c.phase, c.headBy = true, phaseHead, 0
	if err := t.Handshake(); err != nil {
		return nil, err
	}
	// Only the settings of the cluster ask for a certificate, and believe none but its own.
	state := t.ConnectionState()
	c.trusted = state.ServerName == trust.Name && len(state.VerifiedChains) > 0 && c.srv.cfg.Guard.Secret() != nil
	c.phase, c.idleSince = phaseIdle, c.srv.clock.now()
	return t, nil
}

// Read implements net.Conn. A connection that was parked looks ended to fasthttp; TLS goes on when it is served again.
func (t *tlsConn) Read(p []byte) (int, error) {
	n, err := t.Conn.Read(p)
	if n == 0 && t.under.parked && isTimeout(err) {
		err = io.EOF
	}
	return n, err
}

// Close implements net.Conn.
func (t *tlsConn) Close() error {
	if t.under.parked {
		return nil
	}
	if t.under.tail != nil {
		t.under.sendTail(t.Conn)
	}
	return t.Conn.Close()
}
