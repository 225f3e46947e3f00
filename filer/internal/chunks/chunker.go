package chunks

import (
	"context"
	"sync"
	"time"

	"weed/filer/internal/buffers"
)

// holdTime is how long a chunk may go on filling while other uploads are short of memory.
const holdTime = 250 * time.Millisecond

// A chunker collects the bytes of one upload into chunks, and passes them to its pipeline.
//
// A read from the client never writes directly into a chunk's buffer. So a timer can store the chunk and free the buffer while the client is slow or
// silent. Such a client then holds only its window.
type chunker struct {
	pipeline   *pipeline
	buffers    *buffers.Pool
	chunkBytes int64
	declared   int64 // the expected length, -1 if it is not known
	fillTime   time.Duration

	mu        sync.Mutex // guards the fields below, and the calls to the pipeline
	chunk     []byte     // nil between chunks; it is full at its capacity
	size      int64      // bytes written
	want      int64      // size of the next chunk; it follows the client's speed
	begun     time.Time  // when the current chunk was started
	shortages uint64     // the pool's shortage count when the current chunk was started
	timer     *time.Timer
}

// write adds bytes to the content. It may wait for memory, and for earlier chunks to be stored.
func (c *chunker) write(ctx context.Context, p []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(p) > 0 {
		if c.chunk == nil {
			if err := c.begin(ctx); err != nil {
				return err
			}
		}
		n := min(len(p), cap(c.chunk)-len(c.chunk))
		c.chunk, p = append(c.chunk, p[:n]...), p[n:]
		c.size += int64(n)
		// The chunk at the declared end is left for finish, because it may be the only chunk.
		if len(c.chunk) == cap(c.chunk) && (len(p) > 0 || c.size != c.declared) {
			c.send(ctx, 2*c.want)
		}
	}
	return nil
}

// begin gets the buffer for the next chunk.
func (c *chunker) begin(ctx context.Context) error {
	want := c.want
	if left := c.declared - c.size; left > 0 {
		want = min(want, left)
	}
	buf, err := c.pipeline.nextBuffer(ctx, min(buffers.PowerOfTwo(want), c.chunkBytes))
	if err != nil {
		return err
	}
	c.chunk, c.begun, c.shortages = buf[:0], time.Now(), c.buffers.Shortages.Load()
	if c.timer == nil {
		c.timer = time.AfterFunc(min(holdTime, c.fillTime), func() { c.check(ctx) })
	} else {
		c.timer.Reset(min(holdTime, c.fillTime))
	}
	return nil
}

// check stores a chunk that is not full yet, if another upload needs its memory or FillTime is over.
func (c *chunker) check(ctx context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	age := time.Since(c.begun)
	switch {
	case c.chunk == nil:
	case age >= c.fillTime, age >= holdTime && c.buffers.ShortSince(c.shortages):
		c.send(ctx, 2*int64(len(c.chunk)))
	default:
		c.timer.Reset(holdTime)
	}
}

// send passes the chunk to the pipeline, and sets the size of the next chunk.
func (c *chunker) send(ctx context.Context, next int64) {
	c.pipeline.send(ctx, c.chunk)
	c.chunk, c.want = nil, min(next, c.chunkBytes)
}

// finish returns the last chunk, nil if all were sent. The caller gives its buffer back.
func (c *chunker) finish() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.timer != nil {
		c.timer.Stop()
	}
	last := c.chunk
	c.chunk = nil
	return last
}
