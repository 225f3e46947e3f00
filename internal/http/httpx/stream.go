package httpx

import (
	"errors"
	"fmt"
	"io"

	"github.com/valyala/fasthttp"
)

// Stream returns the request's body as it arrives, for handlers that pass it on; nil if there is none. Its errors are
// those of the connection: os.ErrDeadlineExceeded for a client that stalls, io.ErrUnexpectedEOF for one that is gone or sends a malformed chunk.
func Stream(ctx *fasthttp.RequestCtx) io.Reader {
	r := ctx.RequestBodyStream()
	if r == nil {
		return nil
	}
	c, ok := connOf(ctx.Conn())
	if !ok {
		return r
	}
	return &stream{conn: c, r: r, left: c.srv.clock.now()}
}

type stream struct {
	conn *conn
	r    io.Reader
	left int64 // when the handler was given something last, on the server's clock
}

// Read implements io.Reader. The client is not blamed for the time that the handler has taken since the last one.
func (s *stream) Read(p []byte) (int, error) {
	if s.conn.windowBy != 0 {
		s.conn.windowBy += s.conn.srv.clock.now() - s.left
	}
	n, err := s.r.Read(p)
	if err == io.EOF {
		s.conn.unread = false
	} else if err != nil && !isTimeout(err) && !errors.Is(err, io.ErrUnexpectedEOF) {
		err = fmt.Errorf("%w: %w", io.ErrUnexpectedEOF, err) // a malformed chunk or a reset is no fault of the server
	}
	s.left = s.conn.srv.clock.now()
	return n, err
}

// Hurry says that the answer holds something that others wait for, such as a share of limited memory: its client has to
// take some of it in every IdleTimeout.
func Hurry(ctx *fasthttp.RequestCtx) {
	if c, ok := connOf(ctx.Conn()); ok {
		c.out.Hurry(true)
	}
}

// CutIfSlow returns the function with which a budget.Responses ends this response.
func CutIfSlow(ctx *fasthttp.RequestCtx) func() {
	if c, ok := connOf(ctx.Conn()); ok {
		return c.out.CutIfSlow()
	}
	return func() {}
}
