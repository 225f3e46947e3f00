package chunks

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"weed/client"
	"weed/filer/internal/buffers"
	"weed/internal/erasure/stripe"
)

// zeros is the source of a gap's bytes. Its reader knows how many there are.
type zeros struct{}

var zeroBytes [64 << 10]byte

// Read implements io.Reader.
func (zeros) Read(b []byte) (int, error) {
	clear(b)
	return len(b), nil
}

// Relay implements source.
func (zeros) Relay(to *net.TCPConn, n int64) (sent int64, err error) {
	for sent < n && err == nil {
		var m int
		m, err = to.Write(zeroBytes[:min(n-sent, int64(len(zeroBytes)))])
		sent += int64(m)
	}
	if err != nil {
		err = &client.ReceiverError{Err: err}
	}
	return sent, err
}

// Close implements io.Closer.
func (zeros) Close() error { return nil }

// recorded yields a content that is stored in its record.
type recorded struct{ *strings.Reader }

// Relay implements source.
func (r recorded) Relay(to *net.TCPConn, n int64) (int64, error) {
	b := make([]byte, min(n, int64(r.Len())))
	_, _ = r.Read(b) // b is no longer than the remaining bytes
	sent, err := to.Write(b)
	if err != nil {
		err = &client.ReceiverError{Err: err}
	}
	return int64(sent), err
}

// Close implements io.Closer.
func (recorded) Close() error { return nil }

var errEvicted = fmt.Errorf("%w: a computed fragment has given up its memory", buffers.ErrBusy)

// computed yields a window of a fragment from memory, and io.EOF with its last bytes. A slow client loses that memory to a read that waits.
// Its next windows are single blocks, which it keeps.
type computed struct {
	pool    *buffers.Pool
	relayed []byte // Relay must not hold mu while it waits for the client

	mu    sync.Mutex
	buf   []byte // of the pool; nil when it is given back
	rest  []byte
	timer *time.Timer
}

func newComputed(pool *buffers.Pool, buf, data []byte) *computed {
	if len(data) <= stripe.BlockBytes {
		defer pool.Put(buf)
		own := bytes.Clone(data)
		return &computed{rest: own, relayed: own} // Read may move the bytes within their buffer
	}
	c := &computed{pool: pool, buf: buf, rest: data}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.timer = time.AfterFunc(holdTime, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if pool.ShortSince(0) {
			c.releaseLocked()
		} else if c.buf != nil {
			c.timer.Reset(holdTime)
		}
	})
	return c
}

// Read implements io.Reader.
func (c *computed) Read(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.rest) == 0 {
		return 0, errEvicted
	}
	n := copy(b, c.rest)
	if c.rest = c.rest[n:]; len(c.rest) == 0 {
		c.releaseLocked()
		return n, io.EOF
	}
	return n, nil
}

// Relay implements source.
func (c *computed) Relay(to *net.TCPConn, n int64) (int64, error) {
	if c.relayed == nil {
		c.relayed = make([]byte, 2*narrowBytes)
	}
	read, err := c.Read(c.relayed[:min(n, int64(len(c.relayed)))])
	if read == 0 {
		return 0, err
	}
	sent, failure := to.Write(c.relayed[:read])
	if failure != nil {
		err = &client.ReceiverError{Err: failure}
	}
	return int64(sent), err
}

// Close implements io.Closer.
func (c *computed) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.releaseLocked()
	return nil
}

func (c *computed) releaseLocked() {
	if c.buf != nil {
		c.timer.Stop()
		c.pool.Put(c.buf)
		c.buf, c.rest = nil, nil
	}
}
