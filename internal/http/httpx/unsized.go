package httpx

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"iter"
	"sync"

	"github.com/valyala/fasthttp"
)

// Unsized makes a body of unknown length the answer. What a Read returns is sent at once. HTTP/1.0 knows no chunks: there
// the end of the connection is that of the body.
func Unsized(ctx *fasthttp.RequestCtx, body io.ReadCloser) {
	if c, ok := connOf(ctx.Conn()); ok && !ctx.Request.Header.IsHTTP11() && !ctx.IsHead() {
		c.tail = body
		ctx.Response.SkipBody = true // and with it its length
		ctx.SetConnectionClose()
		return
	}
	ctx.Response.SetBodyStream(body, -1)
}

// sendTail writes what goes out before the connection is closed. A tail that breaks off resets the connection, so that no
// client takes it for the whole.
func (c *conn) sendTail(out io.Writer) {
	tail := c.tail
	c.tail = nil
	err := errors.New("panic")
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v", r)
		}
		if err = errors.Join(err, tail.Close()); err != nil {
			c.srv.log.Debug("response interrupted", "peer", c.RemoteAddr(), "err", err)
			_ = c.TCPConn.SetLinger(0)
			_ = c.TCPConn.Close()
		}
	}()
	_, err = io.Copy(out, tail)
}

// pieceBytes of an answer are made before they are sent.
const pieceBytes = 64 << 10

var pieces = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, pieceBytes) }}

// Produce answers with what write writes, while it is written: for answers that memory should not hold as a whole. One
// that fits into a piece has its length. An error that comes before is returned, and nothing is answered yet. A later one
// breaks the answer off, and broken is told of it. write must not flush, and has to end when out fails.
func Produce(ctx *fasthttp.RequestCtx, write func(out *bufio.Writer) error, broken func(error)) error {
	p := &produced{broken: broken}
	p.next, p.stop = iter.Pull(func(yield func([]byte) bool) {
		out := pieces.Get().(*bufio.Writer)
		out.Reset(yielder(yield))
		if p.err = write(out); p.err == nil {
			p.err = out.Flush()
		}
		out.Reset(nil)
		pieces.Put(out)
	})
	if p.advance() && len(p.piece) >= pieceBytes {
		Unsized(ctx, p)
		return nil
	}
	err := p.err // nil while the last piece is being handed over
	if err == nil {
		ctx.Response.SetBody(p.piece)
	}
	p.stop()
	return err
}

// errGone says that the client takes no more of an answer.
var errGone = errors.New("the client is gone")

// A yielder hands pieces to who sends them.
type yielder func([]byte) bool

func (y yielder) Write(b []byte) (int, error) {
	if !y(b) {
		return 0, errGone
	}
	return len(b), nil
}

// produced is a body that is written while it is read. The writer is a coroutine of the reader.
type produced struct {
	next   func() ([]byte, bool)
	stop   func()
	piece  []byte
	err    error // of write; known when there is no next piece
	broken func(error)
}

// Read implements io.Reader.
func (p *produced) Read(b []byte) (int, error) {
	for len(p.piece) == 0 {
		if !p.advance() {
			return 0, p.end()
		}
	}
	n := copy(b, p.piece)
	p.piece = p.piece[n:]
	return n, nil
}

func (p *produced) advance() (more bool) {
	p.piece, more = p.next()
	return more
}

func (p *produced) end() error {
	if p.err == nil {
		return io.EOF
	}
	return p.err
}

// SupportsBodyWriteTo implements fasthttp.BodyWriterTo: pieces go out as they are, not in small chunks.
func (p *produced) SupportsBodyWriteTo() bool { return true }

// WriteTo implements io.WriterTo.
func (p *produced) WriteTo(w io.Writer) (sent int64, err error) {
	for more := true; more; more = p.advance() {
		n, err := w.Write(p.piece)
		if sent += int64(n); err != nil {
			return sent, err
		}
	}
	return sent, p.err
}

// Close ends write, also in the middle.
func (p *produced) Close() error {
	p.stop()
	if p.err != nil && !errors.Is(p.err, errGone) {
		p.broken(p.err)
	}
	return nil
}
