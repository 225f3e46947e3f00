package chunks

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"weed/filer/internal/buffers"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
)

// stripeMemory is the part of the chunks' pool that stripes may take. The rest lets smaller uploads pass the stripes that wait.
type stripeMemory struct {
	pool      *buffers.Pool
	total     int64
	available *semaphore.Weighted

	uploads atomic.Int64 // that write stripes, and are not slow
	waiting atomic.Int32
}

func newStripeMemory(pool *buffers.Pool) *stripeMemory {
	total := pool.Total() - pool.Total()/8
	return &stripeMemory{pool: pool, total: total, available: semaphore.NewWeighted(total)}
}

// shortestStripe returns the least data that a scheme cuts into pieces.
func shortestStripe(s erasure.Scheme) int64 { return int64(s.Data) * stripe.MinPieceBytes }

// A stripeClass is a power of two. There are few classes, so that buffers can be reused.
type stripeClass int64

// dataBytes is a little more than the class, because encryption makes a part of 8 MiB longer.
func (c stripeClass) dataBytes() int64 { return min(int64(c+c/128), stripe.MaxBytes) }

func (c stripeClass) bufferBytes(s erasure.Scheme) int64 {
	return int64(stripe.Layout{Scheme: s, Bytes: int(c.dataBytes())}.BufferBytes())
}

// classFor returns the class for a stripe of want bytes whose pieces have at most chunkBytes, or 0 if no stripe fits.
//
// With many uploads the stripes are shorter, so that at most half of the uploads wait for memory. A timeout would not do: when the disks are
// the limit, every upload would time out, and would end up writing copies, which are several times slower.
func (m *stripeMemory) classFor(s erasure.Scheme, want, chunkBytes int64) stripeClass {
	fits := func(c stripeClass) bool {
		return c <= stripe.MaxBytes && int64(c) <= int64(s.Data)*chunkBytes && c.bufferBytes(s) <= m.total/2
	}
	c := stripeClass(buffers.PowerOfTwo(shortestStripe(s)))
	if want < shortestStripe(s) || !fits(c) {
		return 0
	}
	for c.dataBytes() < want && fits(2*c) && m.uploads.Load()*(2*c).bufferBytes(s) <= 2*m.total {
		c *= 2
	}
	return c
}

// stripeMemoryWait is how long an upload waits for the memory of a stripe, before it stores ordinary chunks.
const stripeMemoryWait = 10 * time.Second

// get waits for a buffer for data and parity. The error is that of buffers.Pool.Get.
func (m *stripeMemory) get(ctx context.Context, s erasure.Scheme, c stripeClass) (*payload, error) {
	n := c.bufferBytes(s)
	if !m.available.TryAcquire(n) {
		m.waiting.Add(1)
		defer m.waiting.Add(-1)
		limited, cancel := context.WithTimeout(ctx, stripeMemoryWait)
		defer cancel()
		if m.available.Acquire(limited, n) != nil {
			return nil, cmp.Or(ctx.Err(), buffers.ErrBusy)
		}
	}
	buf, err := m.pool.Get(ctx, int(n))
	if err != nil {
		m.available.Release(n)
		return nil, err
	}
	return &payload{data: buf[:0], pool: m.pool, scheme: s, share: m.available}, nil
}
