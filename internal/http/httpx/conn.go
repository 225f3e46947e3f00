package httpx

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/cluster/live"
	"weed/internal/http/tcpwatch"
	"weed/internal/http/zerocopy"
	"weed/internal/security/trust"
)

// phase is what a read on a connection waits for.
type phase uint8

const (
	phaseIdle phase = iota // the first byte of a request
	phaseHead              // the rest of a request head
	phaseBody              // a request body, while the handler runs or after it
)

const (
	// minProgressBytes must move in every IdleTimeout of a body, or the connection is given up: 140 bytes
	// a second with the default, which any living link manages.
	minProgressBytes = 4 << 10
	// maxParkDelay of silence makes a connection give back its buffers.
	maxParkDelay = 2 * time.Second

	// A client that is still sending when it has been refused is read for lingerTime at most, or
	// lingerBytes, or until it is quiet for lingerQuiet: closing on top of unread input resets the
	// connection, and a reset destroys an answer that the client has not read yet.
	lingerTime  = 5 * time.Second
	lingerQuiet = time.Second
	lingerBytes = 512 << 20
)

// A conn holds one client to its deadlines. What it is sent has none: package tcpwatch decides how long a write may take.
// Except for idle and what drain closes, it belongs to the goroutine that serves it, in which fasthttp calls it too.
type conn struct {
	*net.TCPConn
	srv  *Server
	raw  syscall.RawConn
	out  *tcpwatch.Conn
	idle atomic.Bool // between requests; read by drain
	// interrupted says that a timeout ends the read of a body: see evictSlow.
	interrupted atomic.Bool

	phase  phase
	parked bool // fasthttp was told EOF, but the connection lives
	unread bool // a request body, or the rest of a broken request, may still be on its way
	taken  bool // it belongs to whom Hijack gave it to
	isTLS  bool // tlsConn stands between fasthttp and this one
	first  byte // of what it waits with, as awaitRequest saw it
	// trusted says that the other end has proved that it has the secret of the cluster.
	trusted bool

	began    time.Time // when the first byte of the request was read
	exchange exchange
	span     *live.Span  // nil unless somebody listened when the request began
	token    *trust.Memo // nil until a request needs a token

	tail io.ReadCloser // of the last answer, see Unsized

	// Of heads that are longer than the usual buffer, see noteLongHead.
	buffer    []byte // that fasthttp reads heads into
	longHead  []byte // what was read of one
	again     []byte // is read before what comes from the client
	rereading bool
	isWide    bool // the server with the large buffer has it

	// Times on the server's clock.
	readBy      int64 // the deadline that is set
	idleSince   int64
	headBy      int64 // end of the request head, 0 before its second read
	windowBy    int64 // end of the body's window, 0 = no window is open
	windowBytes int
}

// connState follows fasthttp: the first byte of a request has been read, or its answer has been written.
func connState(nc net.Conn, state fasthttp.ConnState) {
	c, ok := connOf(nc)
	if !ok {
		return
	}
	switch state {
	case fasthttp.StateActive:
		c.phase, c.unread, c.headBy, c.windowBy = phaseHead, false, 0, 0
		c.began, c.span = time.Now(), nil
		if c.srv.hub.Listening() {
			c.span = live.Begin(c.began)
		}
		c.idle.Store(false)
		c.out.Hurry(false)
	case fasthttp.StateIdle:
		c.endSpan()
		c.phase, c.idleSince = phaseIdle, c.srv.clock.now()
		c.idle.Store(true)
	}
}

// awaitRequest waits until there is something to read, or reports false when the connection is to be closed.
func (c *conn) awaitRequest() bool {
	c.phase = phaseIdle
	c.idle.Store(true)
	if c.srv.draining.Load() {
		if !c.readable() {
			return false
		}
		c.readBy = 0 // drain has changed it
	}
	for {
		c.armRead(c.idleSince + int64(c.srv.cfg.IdleTimeout))
		var err error
		c.first, err = peekByte(c.raw)
		if isTimeout(err) && c.srv.clock.late() {
			c.idleSince = c.srv.clock.now()
			continue
		}
		return err == nil
	}
}

// readable reports whether input waits in the kernel.
func (c *conn) readable() bool { return readable(c.raw) }

func (c *conn) Read(p []byte) (int, error) {
	if c.taken { // TLS goes on above it
		return c.TCPConn.Read(p)
	}
	if len(c.again) > 0 {
		n := copy(p, c.again)
		c.again = c.again[n:]
		return n, nil
	}
	if c.span != nil {
		c.span.Enter(live.Client)
		defer c.span.Leave(live.Client)
	}
	switch c.phase {
	case phaseIdle:
		return c.readIdle(p)
	case phaseHead:
		return c.readHead(p)
	default:
		return c.readBody(p)
	}
}

// readIdle reads the beginning of a request. A silent client is parked: fasthttp sees the end of the
// connection, and its Close does nothing.
func (c *conn) readIdle(p []byte) (int, error) {
	if c.srv.draining.Load() {
		if !c.readable() {
			return 0, io.EOF
		}
		c.readBy = 0 // drain has changed it
	}
	c.armRead(c.srv.clock.now() + int64(min(maxParkDelay, c.srv.cfg.IdleTimeout/2)))
	n, err := c.TCPConn.Read(p)
	if n == 0 && isTimeout(err) {
		c.parked = true
		if c.isTLS {
			return 0, err // TLS would take io.EOF for the end of everything: tlsConn makes that of it
		}
		return 0, io.EOF
	}
	if n == 0 && err != nil { // such as a reset. fasthttp would take it for a malformed request, although none has begun
		return 0, io.EOF
	}
	if !c.isTLS {
		n = mendLineEnds(p, n)
	}
	if c.buffer = p; n == len(p) {
		c.noteLongHead()
	}
	return n, err
}

// readHead reads the rest of a head that did not come in one piece. A server that ends waits for none.
func (c *conn) readHead(p []byte) (int, error) {
	for {
		if c.srv.draining.Load() && !c.readable() {
			return 0, os.ErrDeadlineExceeded
		}
		if c.headBy == 0 {
			c.headBy = c.srv.clock.now() + int64(c.srv.cfg.IdleTimeout)
		}
		c.armRead(c.headBy)
		n, err := c.TCPConn.Read(p)
		if n == len(p) {
			c.noteLongHead()
		}
		switch {
		case !isTimeout(err):
			return n, err
		case c.isEarly():
		case c.srv.clock.late():
			c.headBy = 0
		default:
			return n, err
		}
	}
}

// isEarly reports whether a read was ended before its time: drain does that to have it look whether the server ends.
func (c *conn) isEarly() bool {
	if int64(time.Since(c.srv.clock.start)) >= c.readBy {
		return false
	}
	c.readBy = 0
	return true
}

// readBody reads within a window that ends after IdleTimeout unless minProgressBytes have arrived. The
// window stays where it is while less arrives, so a client that drips bytes does not live on them.
func (c *conn) readBody(p []byte) (int, error) {
	for {
		if c.windowBy == 0 {
			c.windowBy, c.windowBytes = c.srv.clock.now()+int64(c.srv.cfg.IdleTimeout), 0
		}
		c.armRead(c.windowBy)
		n, err := c.TCPConn.Read(p)
		c.windowBytes += n
		if c.windowBytes >= minProgressBytes {
			c.windowBy = 0
		}
		switch {
		case isTimeout(err) && c.interrupted.Load():
		case isTimeout(err) && c.isEarly():
			continue
		case isTimeout(err) && c.srv.clock.late():
			c.windowBy = 0
			continue
		case err == io.EOF:
			// Nobody reads on after the last byte of a body. fasthttp would take a chunked body that is
			// cut off between two chunks for complete.
			err = io.ErrUnexpectedEOF
		}
		return n, err
	}
}

// restartWindow forgives the time that the server itself kept the client waiting.
func (c *conn) restartWindow() { c.windowBy = 0 }

// armRead makes reads end at by, give or take two grains late. The deadline is only moved when it is outside
// of that, which spares the runtime's timers.
func (c *conn) armRead(by int64) {
	grain := int64(c.srv.clock.grain)
	if d := c.readBy - by; d < 0 || d > 2*grain {
		c.readBy = by + grain
		_ = c.TCPConn.SetReadDeadline(c.srv.clock.start.Add(time.Duration(c.readBy)))
	}
}

// Write sends all of p, as long as the client is there.
func (c *conn) Write(p []byte) (n int, err error) {
	if c.taken {
		return c.TCPConn.Write(p)
	}
	if c.rereading {
		return len(p), nil
	}
	c.span.Enter(live.Client)
	c.out.Begin()
	n, err = c.TCPConn.Write(p)
	c.out.End()
	c.span.Leave(live.Client)
	if err != nil {
		c.span.Fail("the client did not take the whole response")
	}
	return n, err
}

// ReadFrom lets files go out by sendfile.
func (c *conn) ReadFrom(r io.Reader) (int64, error) {
	lr, ok := r.(*io.LimitedReader)
	if !ok {
		lr = &io.LimitedReader{R: r, N: 1<<63 - 1}
	}
	// In a relay the kernel waits for both ends, so a trace could not tell a slow client from a slow volume server.
	if body, ok := lr.R.(Relay); ok && c.span == nil {
		return c.relay(body, lr)
	}
	if _, ok := lr.R.(*os.File); !ok {
		return c.copyFrom(lr)
	}
	c.out.Begin()
	defer c.out.End()
	return zerocopy.Send(c.TCPConn, lr)
}

// A Relay is a body that sends itself, past the memory of this process as far as the system can.
type Relay interface {
	io.Reader
	// RelayTo sends some of the next bytes, n at most, and returns how many have gone. io.EOF comes only after the last
	// one.
	RelayTo(to *net.TCPConn, n int64) (int64, error)
}

// relayPieceBytes is how much a Relay is asked to send at a time.
const relayPieceBytes = 1 << 20

// relay lets a body send as much of itself as lr has left.
func (c *conn) relay(body Relay, lr *io.LimitedReader) (sent int64, err error) {
	for lr.N > 0 && err == nil {
		var n int64
		c.out.Begin()
		n, err = body.RelayTo(c.TCPConn, min(lr.N, relayPieceBytes))
		c.out.End()
		sent += n
		lr.N -= n
	}
	if err == io.EOF {
		err = nil
	}
	return sent, err
}

var copyBuffers = sync.Pool{New: func() any { b := make([]byte, 32<<10); return &b }}

func (c *conn) copyFrom(r io.Reader) (int64, error) {
	buf := copyBuffers.Get().(*[]byte)
	defer copyBuffers.Put(buf)
	return io.CopyBuffer(struct{ io.Writer }{c}, r, *buf)
}

// Close is called by fasthttp when it is done with the connection.
func (c *conn) Close() error {
	if c.taken {
		return c.TCPConn.Close()
	}
	if c.parked || c.rereading {
		return nil
	}
	if c.tail != nil {
		c.sendTail(c)
	}
	c.endSpan()
	if c.unread {
		c.linger()
	}
	return c.out.Close()
}

// linger reads away what the client still sends, so that it can read its answer.
func (c *conn) linger() {
	if c.TCPConn.CloseWrite() != nil {
		return
	}
	buf := copyBuffers.Get().(*[]byte)
	defer copyBuffers.Put(buf)
	quiet := min(lingerQuiet, c.srv.cfg.IdleTimeout)
	if c.srv.draining.Load() {
		quiet /= 10
	}
	end := time.Now().Add(min(lingerTime, c.srv.cfg.IdleTimeout))
	for left := lingerBytes; left > 0; {
		now := time.Now()
		if now.After(end) || c.TCPConn.SetReadDeadline(now.Add(quiet)) != nil {
			return
		}
		n, err := c.TCPConn.Read(*buf)
		if err != nil {
			return
		}
		left -= n
	}
}

func isTimeout(err error) bool { return err != nil && errors.Is(err, os.ErrDeadlineExceeded) }
