package trust

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"net"
	"sync"
	"time"

	"weed/internal/security/secret"
	"weed/internal/task/pause"
)

// Name is whom all certificates of a cluster are for. Clients ask for it (SNI), so that a server can have another
// certificate for the public on the same port.
const Name = "cluster.weed.internal"

// Protocols within TLS (ALPN).
const (
	HTTP = "http/1.1"
	Raft = "weed-raft"
	// Blobs is HTTP. A server agrees to it if it wants blobs under TLS, too: see DialForBlobs.
	Blobs = "weed-blobs"
)

var (
	// ErrOpen says that a server speaks no TLS: it was started without a secret.
	ErrOpen = errors.New("the server there has no secret: start it with the same -secretFile, or this with -secretOptional while the cluster gets one")
	// ErrStranger says that the other end does not have the secret.
	ErrStranger = errors.New("the peer has a different cluster secret")
)

// The time in which certificates are valid is all there is.
var (
	validFrom = time.Date(1970, 1, 1, 0, 0, 0, 0, time.UTC)
	validTo   = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC) // that of RFC 5280 section 4.1.2.5 for "never"
)

// tlsConfigs returns the settings for both ends of a connection.
func tlsConfigs(s *secret.Secret) (server, client *tls.Config) {
	accepted := x509.NewCertPool()
	var own []tls.Certificate
	for _, one := range s.All() {
		authority, key := authorityOf(one)
		accepted.AddCert(authority)
		own = append(own, certificate(authority, key))
	}
	server = &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: own[:1], ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: accepted,
		NextProtos: []string{HTTP, Raft},
		// Tickets would come after the handshake, and make an idle connection look as if the other end had closed it.
		SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true,
	}
	client = &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: own, RootCAs: accepted, ServerName: Name, // of own it sends one that the server accepts
		DynamicRecordSizingDisabled: true,
	}
	return server, client
}

// authorityOf derives the key of the authority, and makes its certificate, which is the same everywhere.
func authorityOf(s *secret.Secret) (*x509.Certificate, ed25519.PrivateKey) {
	key := ed25519.NewKeyFromSeed(s.Key("certificates of servers"))
	return sign(&x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "weed cluster " + s.ID()},
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}, nil, key.Public(), key), key
}

// certificate makes one for this process, with a key that never leaves it.
func certificate(authority *x509.Certificate, by ed25519.PrivateKey) tls.Certificate {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		panic(err) // crypto/rand never fails
	}
	leaf := sign(&x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: Name}, DNSNames: []string{Name},
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, authority, public, by)
	return tls.Certificate{Certificate: [][]byte{leaf.Raw}, PrivateKey: private, Leaf: leaf}
}

// sign makes a certificate; parent is nil for one that signs itself.
func sign(template, parent *x509.Certificate, public any, by ed25519.PrivateKey) *x509.Certificate {
	template.NotBefore, template.NotAfter = validFrom, validTo
	if parent == nil {
		parent = template
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, public, by)
	if err != nil {
		panic(err) // only for templates and keys that make no sense
	}
	made, err := x509.ParseCertificate(der)
	if err != nil {
		panic(err)
	}
	return made
}

// Server returns the settings of the end that was dialled, as they are now. NegotiatedProtocol is HTTP, Raft or "".
func (t *Trust) Server() *tls.Config { return t.get().server }

const (

	// askPlainAfter is how long a handshake waits before ignoresHandshake is asked, and handshakeGrace is how much longer it then gets.
	askPlainAfter, handshakeGrace = 250 * time.Millisecond, 750 * time.Millisecond
	// openFor is how long a server without the secret is not asked again whether it has one.
	openFor = 10 * time.Second
)

// openServers remembers servers that were found without the secret.
type openServers struct {
	mu    sync.Mutex
	until map[string]time.Time
}

func (o *openServers) has(address string, now time.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return now.Before(o.until[address])
}

func (o *openServers) add(address string, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.until == nil {
		o.until = map[string]time.Time{}
	}
	for other, until := range o.until {
		if !now.Before(until) {
			delete(o.until, other)
		}
	}
	o.until[address] = now.Add(openFor)
}

// Dial connects to a server that has the secret. The time of the dialer holds for the handshake, too. While the secret is
// optional, a server without it is spoken to without TLS. Errors: ErrOpen, ErrStranger, those of the dialer.
func (t *Trust) Dial(ctx context.Context, d *net.Dialer, address string, protocols ...string) (net.Conn, error) {
	if t == nil || t.mode == Optional && t.open.has(address, t.now()) {
		return d.DialContext(ctx, "tcp", address)
	}
	conn, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	shaking, end := context.WithCancelCause(ctx)
	defer end(nil)
	if t.mode == Optional {
		watch := time.AfterFunc(askPlainAfter, func() {
			if ignoresHandshake(shaking, d, address) {
				end(ErrOpen)
			}
		})
		defer watch.Stop()
	}
	secured, err := t.secure(shaking, conn.(*net.TCPConn), d.Timeout, protocols)
	if err == nil {
		return secured, nil
	}
	_ = conn.Close()
	// A timeout says nothing about the secret. Without TLS, a server that is only busy would ask for a key.
	if t.mode != Optional || ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded) {
		return nil, fmt.Errorf("dial %s: %w", address, err)
	}
	// A server that is stopping cuts handshakes, too. It may come back at once and want the secret, so only a server that still listens is remembered.
	plain, dialErr := d.DialContext(ctx, "tcp", address)
	if dialErr != nil {
		return nil, dialErr
	}
	t.open.add(address, t.now())
	t.log.Warn("a server does not have the secret yet, so requests to it are sent without the secret", "server", address, "err", err)
	return plain, nil
}

// ignoresHandshake reports whether a server responds to plain HTTP while a handshake stays open. Some servers without TLS take a handshake
// for the beginning of a request, and wait for the rest. A busy server responds to neither. ctx ends with the handshake.
func ignoresHandshake(ctx context.Context, d *net.Dialer, address string) bool {
	began := time.Now()
	conn, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_, _ = conn.Write([]byte("GET /healthz HTTP/1.1\r\nHost: " + address + "\r\nConnection: close\r\n\r\n")) // the read fails, too
	if _, err := conn.Read(make([]byte, 512)); err != nil {
		return false
	}
	// The slower the response was, the longer a handshake takes.
	grace, cancel := pause.WithTimeout(ctx, handshakeGrace+4*time.Since(began))
	defer cancel()
	<-grace.Done()
	return ctx.Err() == nil
}

// DialAfter is Dial for a port that wants one byte before the handshake. It never does without TLS.
func (t *Trust) DialAfter(ctx context.Context, address string, first byte) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	var secured *tls.Conn
	if _, err = conn.Write([]byte{first}); err == nil {
		secured, err = t.secure(ctx, conn.(*net.TCPConn), 0, []string{Raft})
	}
	if err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("dial %s: %w", address, err)
	}
	return secured, nil
}

// DialForBlobs connects to a volume server for requests that carry a token. They go without TLS, which keeps sendfile and splice,
// unless the server wants it. The server says so in a handshake, so nothing leaves in the clear before, and nobody between can
// change the answer.
func (t *Trust) DialForBlobs(ctx context.Context, d *net.Dialer, address string) (net.Conn, error) {
	conn, err := t.Dial(ctx, d, address, Blobs, HTTP)
	secured, ok := conn.(*tls.Conn)
	if !ok || secured.ConnectionState().NegotiatedProtocol == Blobs {
		return conn, err
	}
	_ = conn.Close()
	return d.DialContext(ctx, "tcp", address)
}

// secure shakes hands.
func (t *Trust) secure(ctx context.Context, conn *net.TCPConn, timeout time.Duration, protocols []string) (*tls.Conn, error) {
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	cfg := t.get().client.Clone()
	cfg.NextProtos = protocols
	secured := tls.Client(&socket{TCPConn: conn}, cfg)
	err := secured.HandshakeContext(ctx)
	var plain tls.RecordHeaderError
	var unknown *tls.CertificateVerificationError
	switch {
	case errors.As(err, &plain), err != nil && errors.Is(context.Cause(ctx), ErrOpen):
		return nil, ErrOpen
	case errors.Is(err, context.DeadlineExceeded):
		return nil, fmt.Errorf("the server has accepted the connection, but has not responded in time: %w", err)
	case errors.As(err, &unknown):
		return nil, fmt.Errorf("%w: %w", ErrStranger, err)
	}
	return secured, err
}
