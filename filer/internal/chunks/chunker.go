package chunks

import (
	"cmp"
	"context"
	"sync"
	"time"

	"weed/filer/internal/buffers"
)

// holdTime is how long a chunk may go on filling while other uploads are short of memory. A stripe is four times as long.
const holdTime, stripeHoldTime = 250 * time.Millisecond, time.Second

// A chunker collects the bytes of one upload into chunks, and passes them to its pipeline.
//
// A read from the client never writes directly into a chunk's buffer. So a timer can park or store the chunk and free the buffer while the client is slow or
// silent.
type chunker struct {
	pipeline *pipeline
	buffers  *buffers.Pool
	largest  int64 // chunk or stripe
	declared int64 // the expected length, -1 if it is not known
	fillTime time.Duration

	mu        sync.Mutex // guards the fields below, and the calls to the pipeline
	chunk     *payload   // nil between chunks
	limit     int        // the length at which it is full
	size      int64      // bytes written to chunks
	want      int64      // size of the next chunk; it follows the client's speed
	begun     time.Time  // when the current chunk was started
	shortages uint64     // the pool's shortage count when the current chunk was started
	timer     *time.Timer

	client speedometer
	parked parked    // empty while there is a chunk
	oldest time.Time // when the first byte arrived that is not sent yet
	err    error     // of the timer's work
}

// write adds bytes to the content. It may wait for memory, and for earlier chunks to be stored.
func (c *chunker) write(ctx context.Context, p []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return c.err
	}
	c.client.arrived(len(p))
	defer func() { c.client.asked = time.Now() }()
	if c.chunk == nil && c.parked.bytes == 0 {
		c.oldest = time.Now()
	}
	if c.chunk == nil && c.client.speed != quickSpeed && (c.parked.bytes > 0 || c.isContended(0)) {
		full := c.parked.bytes+int64(len(p)) >= c.largest
		if !full && c.parked.add(p) {
			if len(c.parked.pages) == 1 {
				c.checkSoon(ctx)
			}
			return nil
		}
		if full || c.client.speed == slowSpeed { // a new client may be quick, and must not get a tiny chunk
			return c.storeParked(ctx, p)
		}
	}
	return c.unpark(ctx, p, false)
}

// fill copies bytes into chunks, and sends those that are full. If end is not 0, new buffers need only reach that offset of the content.
func (c *chunker) fill(ctx context.Context, p []byte, end int64) error {
	for len(p) > 0 {
		if c.chunk == nil {
			if err := c.begin(ctx, end); err != nil {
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
func (c *chunker) begin(ctx context.Context, end int64) (err error) {
	want, left := c.want, c.declared-c.size
	if end > 0 {
		want, left = c.largest, end-c.size
	}
	if left > 0 {
		want = min(want, left)
	}
	if c.chunk, c.limit = c.pipeline.nextStripe(ctx, want, left, end > 0); c.chunk == nil {
		if c.chunk, err = c.pipeline.nextChunk(ctx, want); err != nil {
			return err
		}
		c.limit = cap(c.chunk.data)
	}
	c.begun, c.shortages = time.Now(), c.buffers.Shortages.Load()
	c.checkSoon(ctx)
	return nil
}

func (c *chunker) checkSoon(ctx context.Context) {
	if c.timer == nil {
		c.timer = time.AfterFunc(min(holdTime, c.fillTime), func() { c.check(ctx) })
	} else {
		c.timer.Reset(min(holdTime, c.fillTime))
	}
}

// check parks or stores bytes that do not fill a chunk yet, if another upload needs their memory or FillTime is over.
func (c *chunker) check(ctx context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.timer == nil {
		return // finish came first
	}
	c.client.look()
	slow, paused, due := c.client.speed == slowSpeed, time.Since(c.client.asked) >= pausedTime, time.Since(c.oldest) >= c.fillTime
	if slow || c.parked.bytes > 0 {
		c.pipeline.uncount() // it must not shorten the stripes of others
	}
	if c.chunk != nil {
		age, own := time.Since(c.begun), cap(c.chunk.data)
		needed := c.holdsOthersUp(age)
		switch {
		case c.client.speed != quickSpeed && !due && (needed || c.isContended(own)) && c.park():
		case due, needed, slow && age >= pausedTime && c.buffers.Crowded(int64(own)):
			c.send(ctx, 2*int64(len(c.chunk.data)))
		}
	} else if c.parked.bytes > 0 && (due || paused && c.parked.pool.Crowded(c.parked.bytes)) {
		c.err = c.storeParked(ctx, nil)
	}
	if c.chunk != nil || c.parked.bytes > 0 || c.pipeline.counted {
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
	c.chunk, c.want, c.oldest = nil, min(next, c.largest), time.Now()
}

// finish returns the last chunk, nil if all were sent. The caller gives its buffer back, also after an error. err is the upload's error so far.
func (c *chunker) finish(ctx context.Context, err error) (*payload, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err = cmp.Or(err, c.err); err == nil {
		err = c.unpark(ctx, nil, true)
	}
	c.parked.truncate(0)
	if c.timer != nil {
		c.timer.Stop()
	}
	last := c.chunk
	c.chunk, c.timer = nil, nil
	return last, err
}
