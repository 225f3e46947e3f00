package httpx

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/security/trust"
	"weed/internal/wire"
)

// tlsByte begins every connection of TLS (RFC 8446 section 5.1: a handshake record). No request begins so.
const tlsByte = 0x16

// tlsConn is what fasthttp sees of a connection under TLS. The deadlines stay those of the conn below it.
type tlsConn struct {
	*tls.Conn
	under       *conn
	records     recordBatch
	certificate *x509.Certificate // of a client, if it was checked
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

var (
	errNoTLS   = errors.New("this server speaks no TLS: it has neither a certificate nor a secret")
	errOnlyTLS = errors.New("this server speaks TLS only: use https://, or give weed's own tools -tls.ca or -secretFile")
)

// turnAway tells a client in plain HTTP that it is wrong about TLS. Otherwise one side would wait, or see only a closed connection.
func (c *conn) turnAway(why error) error {
	body := `{"error":"` + why.Error() + `"}`
	kind := ""
	if errors.Is(why, errOnlyTLS) {
		kind = wire.HeaderRefusal + ": " + string(wire.RefusedOnlyTLS) + "\r\n"
	}
	c.unread = true
	_, err := fmt.Fprintf(c, "HTTP/1.1 400 Bad Request\r\n%sDate: %s\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s",
		kind, time.Now().UTC().Format(http.TimeFormat), len(body), body)
	return errors.Join(why, err, c.Close())
}

// tlsConfig returns the settings of connections. A client that asks for trust.Name has to prove that it has the secret of the
// cluster, any other gets Config.TLS. It is nil if there is neither.
func (s *Server) tlsConfig() *tls.Config {
	g, public := s.cfg.Guard, s.cfg.TLS
	if g.Secret() == nil {
		return public
	}
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if public != nil && hello.ServerName != trust.Name {
			if public.GetConfigForClient != nil {
				return public.GetConfigForClient(hello)
			}
			return public, nil
		}
		cluster := g.Trust.Server()
		if public != nil || g.ListBinds { // a token in plain HTTP would be refused
			cluster = cluster.Clone()
			cluster.NextProtos = append([]string{trust.Blobs}, cluster.NextProtos...)
		}
		return cluster, nil
	}}
}

// Scheme returns what URLs begin with to which the client of a request is sent. All servers of a cluster take TLS, or none.
func Scheme(ctx *fasthttp.RequestCtx) string {
	if c, ok := connOf(ctx.Conn()); ok && c.isTLS && !c.trusted {
		return "https://"
	}
	return "http://" // holders of the secret decide on TLS when they dial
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
		return nil, c.turnAway(errNoTLS)
	}
	if c.first != tlsByte {
		return nil, c.turnAway(errOnlyTLS)
	}
	t := &tlsConn{under: c, records: recordBatch{socket: c}}
	t.Conn = tls.Server(&t.records, cfg)
	c.isTLS, c.phase, c.headBy = true, phaseHead, 0
	if err := t.Handshake(); err != nil {
		return nil, err
	}
	// For this name the settings of the cluster were used, which accept no certificates but its own.
	state := t.ConnectionState()
	c.trusted = state.ServerName == trust.Name && len(state.VerifiedChains) > 0 && c.srv.cfg.Guard.Secret() != nil
	if len(state.VerifiedChains) > 0 {
		t.certificate = state.VerifiedChains[0][0]
	}
	c.phase, c.idleSince = phaseIdle, c.srv.clock.now()
	return t, nil
}

// Read implements net.Conn. A connection that was parked looks ended to fasthttp; TLS goes on when it is served again.
func (t *tlsConn) Read(p []byte) (int, error) {
	n, err := t.Conn.Read(p)
	switch {
	case n == 0 && t.under.parked && isTimeout(err):
		err = io.EOF
	case n == 0 && err != nil && t.under.phase == phaseIdle: // an alert or a broken record, and no request: see conn.readIdle
		err = io.EOF
	case err == io.EOF && n > 0: // the next call gets it again
		err = nil
	case err == io.EOF && t.under.phase == phaseBody: // as in conn.readBody: fasthttp would take it for the end of the body
		err = io.ErrUnexpectedEOF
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
