package httpx

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"weed/internal/cluster/live"
	"weed/internal/http/tcpwatch"
)

const (
	defaultIdleTimeout  = 30 * time.Second
	defaultDrainTimeout = 10 * time.Second

	defaultMaxHeadBytes = 8 << 10
	// writeBufferBytes lets a head and a body of up to 16 KiB leave in one system call.
	writeBufferBytes = 16 << 10
	// prefetchBytes is how much of a body fasthttp reads before it calls the handler. More would be
	// copied twice, and would wait for the client before the handler can refuse.
	prefetchBytes = 1
)

// Config of a Server. The zero value of a field means its default.
type Config struct {
	Name    string                  // "volume", for logs
	Handler fasthttp.RequestHandler // required
	// IdleTimeout is how long a connection may be silent between requests, how long a request head may take
	// in all, the window in which at least 4 KiB of a request's body must arrive, and how long a client that is
	// sent something may be out of reach. Default 30 s.
	IdleTimeout time.Duration
	// MaxConns bounds open connections; one more is answered 503 and closed. Default: the limit of open
	// files, raised as far as it goes, less a quarter kept for files, and 32768 at most.
	MaxConns int
	// MaxBodyBytes refuses a larger declared body with 413 before the handler is called, and before the body
	// is sent when the client asks with "Expect: 100-continue". Default 0: ReadBody alone decides.
	MaxBodyBytes int64
	// DrainTimeout is how long running requests may go on after the end of the context. Default 10 s.
	DrainTimeout time.Duration
	// MaxHeadBytes bounds a request head (431 beyond it). Default 8 KiB.
	MaxHeadBytes int
	// Expect is asked about a request whose client waits for leave to send the body. It returns true if the body may come:
	// then Handler answers. Otherwise it has answered, and the connection closes. Default: every body may.
	Expect func(ctx *fasthttp.RequestCtx) (wanted bool)
	// NamesAreFree says that no path needs a listed address for reading: all of them are names that users chose.
	NamesAreFree bool
	// Traced says that administrators may follow the requests at live.Path.
	Traced bool
	// TracedAt is another server of this process, whose trace shows the requests of this server, too. It may be nil.
	TracedAt *Server
	// Signed says that the handler checks a signature of each request: Guard's list of addresses does not count.
	Signed bool
	// Changes reports whether a request belongs into the audit log. Default: those for which IsRead is false.
	Changes func(ctx *fasthttp.RequestCtx) bool
	// TLS makes every connection one of TLS; nil = only those of servers and tools with the secret of Guard are. It needs a
	// certificate. Default: that of Guard.
	TLS *tls.Config
	// Raft takes connections under TLS that are for it; nil = none are.
	Raft func(net.Conn)
	// Access says who may send a request if there is a secret; nil = AccessSecret for all. An error refuses it, and says why.
	Access func(ctx *fasthttp.RequestCtx) (Access, error)
	// Identity says which requests are meant for this server.
	Identity Identity
	// Unhandled gets each response that this package has made in place of Handler and Expect, also after a panic, so that the
	// server can count it. Default: nothing is done.
	Unhandled func(ctx *fasthttp.RequestCtx)
	// Refuse answers what this package refuses by itself, such as a malformed request line. Default: Error, which is JSON.
	Refuse   func(ctx *fasthttp.RequestCtx, status int, text string)
	Guard    *Guard               // nil = everyone may write
	Logger   *slog.Logger         // nil = discard
	Registry *prometheus.Registry // gets the times of requests; nil = nobody asks
}

// Server serves HTTP/1.0 and 1.1 over TCP.
type Server struct {
	cfg      Config
	log      *slog.Logger
	fast     *fasthttp.Server
	wide     *fasthttp.Server // of connections with a head that is longer than fast reads; nil if none may be
	tls      *tls.Config      // see tlsConfig
	clock    clock
	observer *observer
	hub      *live.Hub
	watch    *tcpwatch.Watch
	draining atomic.Bool
	rejects  chan struct{} // slots of connections being told 503

	mu    sync.Mutex
	conns map[*conn]struct{}
	wg    sync.WaitGroup // one per connection, rejected ones included
}

// New returns a server that has not touched anything yet.
func New(cfg Config) *Server {
	if cfg.IdleTimeout <= 0 {
		cfg.IdleTimeout = defaultIdleTimeout
	}
	if cfg.DrainTimeout <= 0 {
		cfg.DrainTimeout = defaultDrainTimeout
	}
	if cfg.MaxHeadBytes <= 0 {
		cfg.MaxHeadBytes = defaultMaxHeadBytes
	}
	if cfg.TLS == nil && cfg.Guard != nil {
		cfg.TLS = cfg.Guard.TLS
	}
	if cfg.TLS != nil { // a long head can't be read a second time, and a large buffer for each connection costs too much
		cfg.MaxHeadBytes = min(cfg.MaxHeadBytes, usualHeadBytes)
	}
	if cfg.Changes == nil {
		cfg.Changes = func(ctx *fasthttp.RequestCtx) bool { return !IsRead(ctx) }
	}
	if cfg.Unhandled == nil {
		cfg.Unhandled = func(*fasthttp.RequestCtx) {}
	}
	if cfg.Refuse == nil {
		cfg.Refuse = Error
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Server{
		cfg:      cfg,
		observer: newObserver(cfg.Name, cfg.Registry),
		log:      cfg.Logger.With("server", cfg.Name),
		conns:    make(map[*conn]struct{}),
		rejects:  make(chan struct{}, maxRejects),
		watch:    tcpwatch.New(cfg.IdleTimeout),
	}
	if s.hub = new(live.Hub); cfg.TracedAt != nil {
		s.hub = cfg.TracedAt.hub
	}
	s.tls = s.tlsConfig()
	s.clock.init(cfg.IdleTimeout)
	buffer := cfg.MaxHeadBytes
	if buffer > usualHeadBytes {
		s.wide = s.newFast(buffer)
		buffer = usualHeadBytes
	}
	s.fast = s.newFast(buffer)
	return s
}

func (s *Server) newFast(headBytes int) *fasthttp.Server {
	return &fasthttp.Server{
		Handler:                      s.handle,
		ErrorHandler:                 s.malformed,
		ExpectHandler:                s.expect,
		ConnState:                    connState,
		StreamRequestBody:            true,
		MaxRequestBodySize:           prefetchBytes,
		DisablePreParseMultipartForm: true,
		ReadBufferSize:               headBytes,
		WriteBufferSize:              writeBufferBytes,
		LazyRequestTime:              true, // ctx.Time() is then the time of its first call: use conn.began
		NoDefaultServerHeader:        true,
		NoDefaultContentType:         true,
		SecureErrorLogMessage:        true,
		Logger:                       printfLogger{s.log},
	}
}

// Serve accepts connections from ln, which must be TCP, until ctx ends; then it closes ln and idle
// connections, waits for running requests up to DrainTimeout, cuts off the rest and returns nil. Any other
// return is a failure of the listener. A Server serves once.
func (s *Server) Serve(ctx context.Context, ln net.Listener) error {
	if s.cfg.MaxConns <= 0 {
		s.cfg.MaxConns = DefaultMaxConns()
	}
	s.fast.Concurrency = s.cfg.MaxConns + 1
	if s.wide != nil {
		s.wide.Concurrency = s.cfg.MaxConns + 1
	}
	var beside sync.WaitGroup
	beside.Go(s.clock.run)
	beside.Go(s.watch.Run)
	defer func() {
		s.clock.stop()
		beside.Wait()
	}()
	// Accept may return before the port is closed, and a second Close would not wait for the first.
	closePort := sync.OnceFunc(func() { _ = ln.Close() })
	unhook := context.AfterFunc(ctx, closePort)
	defer unhook()

	err := s.accept(ctx, ln)
	closePort()
	s.watch.Stop()
	s.drain()
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// accept hands out connections until the listener fails for good. Being out of files or memory passes.
func (s *Server) accept(ctx context.Context, ln net.Listener) error {
	var lastLog time.Time
	for {
		nc, err := ln.Accept()
		if err == nil {
			s.welcome(nc)
			continue
		}
		if ctx.Err() != nil || !isPassing(err) {
			return fmt.Errorf("accept connections on %s: %w", ln.Addr(), err)
		}
		s.watch.Crowded()
		if time.Since(lastLog) > time.Minute {
			lastLog = time.Now()
			s.log.Warn("can't accept connections for the moment", "err", err)
		}
		lull(ctx.Done())
	}
}

// isPassing reports whether accepting failed for want of files or memory.
func isPassing(err error) bool {
	for _, passing := range []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.ECONNABORTED} {
		if errors.Is(err, passing) {
			return true
		}
	}
	return false
}

// lull waits a moment for files to be closed and reports whether to go on; false means done.
func lull(done <-chan struct{}) bool {
	t := time.NewTimer(50 * time.Millisecond)
	defer t.Stop()
	select {
	case <-done:
		return false
	case <-t.C:
		return true
	}
}

// welcome starts to serve nc, or refuses it when the house is full.
func (s *Server) welcome(nc net.Conn) {
	tcp, ok := nc.(*net.TCPConn)
	if !ok {
		s.log.Error("not a TCP connection", "type", fmt.Sprintf("%T", nc))
		_ = nc.Close()
		return
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		_ = tcp.Close()
		return
	}
	c := &conn{TCPConn: tcp, srv: s, raw: raw, out: s.watch.Add(tcp, raw), idleSince: s.clock.now()}
	s.mu.Lock()
	full := len(s.conns) >= s.cfg.MaxConns
	if !full {
		s.conns[c] = struct{}{}
	}
	s.mu.Unlock()
	s.noteConnection(c, full)
	if full {
		c.out.Leave()
		s.watch.Crowded()
		s.reject(c)
		return
	}
	s.wg.Go(func() { s.serveConn(c) })
}

// serveConn gives the connection to fasthttp whenever there is something to read, and takes it back when it
// has been quiet for a while. Then the goroutine waits on an almost empty stack, without buffers.
func (s *Server) serveConn(c *conn) {
	defer func() {
		if c.taken {
			c.out.Leave()
		} else {
			_ = c.out.Close()
		}
		s.mu.Lock()
		delete(s.conns, c)
		s.mu.Unlock()
	}()
	var client net.Conn = c
	for c.awaitRequest() {
		if client == c && (s.cfg.TLS != nil || c.first == tlsByte) {
			secured, err := c.shakeHands(s.tls)
			if err != nil {
				s.log.Debug("no TLS with a client", "peer", c.RemoteAddr(), "err", err)
				return
			}
			if s.handOver(secured) {
				return
			}
			client = secured
		}
		err := s.fast.ServeConn(client)
		if c.rereading {
			err = c.serveWide()
		}
		c.endSpan()
		if !c.parked {
			if err != nil {
				s.log.Debug("connection ended", "peer", c.RemoteAddr(), "err", err)
			}
			return
		}
		c.parked = false
	}
}

// drain lets running requests finish and closes everything else.
func (s *Server) drain() {
	s.draining.Store(true)
	s.hub.Close()
	s.mu.Lock()
	for c := range s.conns {
		// A request that has already arrived is still answered.
		if !c.idle.Load() { // if it waits for the rest of a head, that is over: see isEarly
			_ = c.TCPConn.SetReadDeadline(time.Unix(1, 0))
		} else if !c.readable() {
			_ = c.TCPConn.Close()
		}
	}
	s.mu.Unlock()

	done := make(chan struct{})
	go func() {
		s.wg.Wait()
		close(done)
	}()
	timer := time.NewTimer(s.cfg.DrainTimeout)
	defer timer.Stop()
	select {
	case <-done:
		return
	case <-timer.C:
	}
	s.mu.Lock()
	s.log.Warn("cutting off requests that did not end in time", "connections", len(s.conns))
	for c := range s.conns {
		_ = c.TCPConn.Close()
	}
	s.mu.Unlock()
	// Whoever waits for the peer ends now. A handler that waits for something else is left behind.
	timer.Reset(min(s.cfg.DrainTimeout, time.Second))
	select {
	case <-done:
	case <-timer.C:
	}
}

// printfLogger gives fasthttp's own remarks to slog.
type printfLogger struct{ log *slog.Logger }

func (p printfLogger) Printf(format string, args ...any) {
	p.log.Info("fasthttp: " + fmt.Sprintf(format, args...))
}
