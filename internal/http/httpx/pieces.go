package httpx

import (
	"fmt"
	"io"

	"github.com/valyala/fasthttp"
)

// ReadOrStream reads a body of at most limitBytes into memory, as ReadBody does. A longer one is returned as a stream of
// all its bytes, whose errors are those of Stream: then the Body is nil, and the caller closes the stream. What had to be
// read of a chunked body to learn that it is longer counts against the budget until it was read from the stream.
func ReadOrStream(ctx *fasthttp.RequestCtx, budget *Budget, limitBytes int64) (*Body, io.ReadCloser, error) {
	b, more, err := readUpTo(ctx, budget, int(min(limitBytes, budget.total)))
	if !more {
		return b, nil, err
	}
	s := &resumed{head: b, rest: Stream(ctx)}
	if b != nil {
		s.left = b.Bytes
	}
	return nil, s, nil
}

// resumed is a body whose beginning is in memory.
type resumed struct {
	head *Body // nil once left is empty
	left []byte
	rest io.Reader // nil if head is all
}

func (s *resumed) Read(p []byte) (int, error) {
	if len(s.left) > 0 {
		n := copy(p, s.left)
		if s.left = s.left[n:]; len(s.left) == 0 {
			_ = s.Close()
		}
		return n, nil
	}
	if s.rest == nil {
		return 0, io.EOF
	}
	return s.rest.Read(p)
}

// Close gives the memory back. It returns nil.
func (s *resumed) Close() error {
	s.head.Release()
	s.head, s.left = nil, nil
	return nil
}

// Hold returns a buffer of so many bytes, whose content is undefined. It counts against the budget as a whole until its
// Release, so whoever has it never waits for more. It may wait for room; the error is ErrBusy or ErrTooLarge.
func (b *Budget) Hold(bytes int) (*Body, error) {
	h := &Body{budget: b, keep: true}
	h.inUse.Store(true)
	err := b.extend(&h.claim, int64(bytes))
	if err == nil {
		if h.kmem, err = b.shelf.take(bytes); err != nil {
			err = fmt.Errorf("%w: %v", ErrBusy, err)
		}
	}
	if err != nil {
		h.Release()
		return nil, err
	}
	h.kmem.resident = max(h.kmem.resident, bytes)
	h.Bytes = h.kmem.mem[:bytes:bytes]
	return h, nil
}
