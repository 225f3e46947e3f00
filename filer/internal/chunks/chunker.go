package chunks

import (
	"context"
	"sync"
	"time"

	"weed/filer/internal/buffers"
)

// holdTime is how long a chunk may go on filling while other uploads are short of memory. A stripe is four times as long.
const holdTime, stripeHoldTime = 250 * time.Millisecond, time.Second

// A chunker collects the bytes of one upload into chunks, and passes them to its pipeline.
//
// A read from the client never writes directly into a chunk's buffer. So a timer can store the chunk and free the buffer while the client is slow or
// silent. Such a client then holds only its window.
type chunker struct {
	pipeline *pipeline
	buffers  *buffers.Pool
	largest  int64 // chunk or stripe
	declared int64 // the expected length, -1 if it is not known
	fillTime time.Duration

	mu        sync.Mutex // guards the fields below, and the calls to the pipeline
	chunk     *payload   // nil between chunks
	limit     int        // the length at which it is full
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
		n := min(len(p), c.limit-len(c.chunk.data))
		c.chunk.data, p = append(c.chunk.data, p[:n]...), p[n:]
		c.size += int64(n)
		// The chunk at the declared end is left for finish, because it may be the only chunk.
		if len(c.chunk.data) == c.limit && (len(p) > 0 || c.size != c.declared) {
			c.send(ctx, 2*c.want)
		}
	}
	return nil
}

// begin gets the buffer for the next chunk.
func (c *chunker) begin(ctx context.Context) (err error) {
	want, left := c.want, c.declared-c.size
	if left > 0 {
		want = min(want, left)
	}
	if c.chunk, c.limit = c.pipeline.nextStripe(ctx, want, left); c.chunk == nil {
		if c.chunk, err = c.pipeline.nextChunk(ctx, want); err != nil {
			return err
		}
		c.limit = cap(c.chunk.data)
	}
	c.begun, c.shortages = time.Now(), c.buffers.Shortages.Load()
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
	case age >= c.fillTime, c.holdsOthersUp(age):
		c.send(ctx, 2*int64(len(c.chunk.data)))
	default:
		c.timer.Reset(holdTime)
	}
}

// holdsOthersUp reports whether the chunk has had its time, and another upload is short of memory.
func (c *chunker) holdsOthersUp(age time.Duration) bool {
	short := c.buffers.ShortSince(c.shortages)
	if c.chunk.share == nil {
		return short && age >= holdTime
	}
	return (short || c.pipeline.owner.stripes.waiting.Load() > 0) && age >= stripeHoldTime
}

// send passes the chunk to the pipeline, and sets the size of the next chunk.
func (c *chunker) send(ctx context.Context, next int64) {
	c.pipeline.send(ctx, c.chunk)
	c.chunk, c.want = nil, min(next, c.largest)
}

// finish returns the last chunk, nil if all were sent. The caller gives its buffer back.
func (c *chunker) finish() *payload {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.timer != nil {
		c.timer.Stop()
	}
	last := c.chunk
	c.chunk = nil
	return last
}
