package buffers

import (
	"context"
	"math/bits"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"weed/internal/http/budget"
	"weed/internal/task/pause"
)

// ErrBusy says that there was no memory for a transfer in time.
var ErrBusy = budget.ErrTransfers

const (
	// WindowBytes is how much of a body is read at a time. An upload keeps this buffer, its window, until it ends. When memory is short, a slow
	// client holds nothing else.
	WindowBytes = 64 << 10
	// WindowsBytes is the memory of all windows: enough for 2,048 large uploads.
	WindowsBytes = 128 << 20
	// MaxWait is how long a request waits for memory before it gets ErrBusy.
	// The memory may belong to requests that wait for a slow server.
	MaxWait = pause.Limit
)

// Pool is a bounded amount of memory. Requests wait for it in order. A request must not wait while it holds a buffer that only it can return.
// Returned buffers are kept for reuse. Spare buffers and buffers in use together never exceed 1.25 times the total.
type Pool struct {
	name      budget.Name
	available *semaphore.Weighted
	total     int64

	Shortages atomic.Uint64 // counts the calls of Share that got less than they wanted
	waiting   atomic.Int32  // calls of Get that are waiting

	mu        sync.Mutex
	spare     map[int][][]byte // by capacity
	used      int64            // bytes in use
	peak      int64            // of used, since Trim
	allocated int64            // bytes in use and in spare
}

// New returns a pool of total bytes for chunks.
func New(total int64) *Pool { return Named(budget.Chunks, total) }

// Named returns a pool whose refusals name another budget.
func Named(name budget.Name, total int64) *Pool {
	return &Pool{name: name, available: semaphore.NewWeighted(total), total: total, spare: make(map[int][][]byte)}
}

// Get waits up to MaxWait for a buffer of n bytes. The caller must not hold another buffer of this pool.
func (p *Pool) Get(ctx context.Context, n int) ([]byte, error) {
	if b := p.Try(n); b != nil {
		return b, nil
	}
	p.waiting.Add(1)
	defer p.waiting.Add(-1)
	limited, cancel := context.WithTimeout(ctx, MaxWait)
	defer cancel()
	if err := p.available.Acquire(limited, int64(n)); err != nil {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, p.name.Refuse(ErrBusy)
	}
	return p.make(n), nil
}

// Share is like Get, but returns fewer than want bytes when memory is short.
func (p *Pool) Share(ctx context.Context, want int64) ([]byte, error) {
	n := p.Fair(want)
	if n < want {
		p.Shortages.Add(1)
	}
	if p.Crowded(0) {
		n = p.reusable(n)
	}
	return p.Get(ctx, int(n))
}

// reusable returns n, or the size of a somewhat smaller spare buffer if a new buffer would evict spare buffers. Under load the sizes change all the
// time, and the resulting garbage would double the memory of the process.
func (p *Pool) reusable(n int64) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	for size := n; size >= n/4 && size >= WindowBytes && p.allocated+n > p.total+p.total/4; size /= 2 {
		if len(p.spare[int(size)]) > 0 {
			return size
		}
	}
	return n
}

// Fair returns how much of want an upload gets now: at most half of the free memory, but no less than a window. So some memory is
// always left for the next upload, and uploads that ask again and again end up with about equal shares.
func (p *Pool) Fair(want int64) int64 {
	for free := p.total - p.InUse(); want > WindowBytes && want > free/2; {
		want = PowerOfTwo(want) / 2
	}
	return want
}

// ShortSince reports whether a request is waiting for memory, or has got less than it wanted since Shortages had this count.
func (p *Pool) ShortSince(count uint64) bool {
	return p.waiting.Load() > 0 || p.Shortages.Load() != count
}

// Try returns a buffer of n bytes, or nil if there is not enough free memory.
func (p *Pool) Try(n int) []byte {
	if !p.available.TryAcquire(int64(n)) {
		return nil
	}
	return p.make(n)
}

func (p *Pool) make(n int) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.used += int64(n)
	p.peak = max(p.peak, p.used)
	if len(p.spare[n]) > 0 {
		return p.takeSpare(n)
	}
	p.allocated += int64(n)
	p.evict(p.total + p.total/4)
	return make([]byte, n)
}

func (p *Pool) takeSpare(size int) []byte {
	list := p.spare[size]
	b := list[len(list)-1]
	list[len(list)-1], p.spare[size] = nil, list[:len(list)-1]
	return b
}

// evict leaves spare buffers to the garbage collector, until the pool has at most so many bytes.
func (p *Pool) evict(limit int64) {
	for size := range p.spare {
		for len(p.spare[size]) > 0 && p.allocated > limit {
			p.allocated -= int64(len(p.takeSpare(size)))
		}
	}
}

// Trim evicts the spare memory that was not needed since the last call, and returns its size. A busy pool keeps twice its peak, because
// its buffers have several sizes.
func (p *Pool) Trim() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.allocated
	p.evict(2 * p.peak)
	p.peak = p.used
	return before - p.allocated
}

// Put returns a buffer to the pool. The buffer must have the capacity that it had from Get or Try.
func (p *Pool) Put(b []byte) {
	b = b[:cap(b)]
	p.mu.Lock()
	p.used -= int64(len(b))
	p.spare[len(b)] = append(p.spare[len(b)], b)
	p.mu.Unlock()
	p.available.Release(int64(len(b)))
}

// Forget is Put for a buffer that somebody else still reads. The pool counts it as free, and leaves it to the garbage collector.
func (p *Pool) Forget(b []byte) {
	p.mu.Lock()
	p.used -= int64(cap(b))
	p.allocated -= int64(cap(b))
	p.mu.Unlock()
	p.available.Release(int64(cap(b)))
}

// Total returns the size of the pool in bytes.
func (p *Pool) Total() int64 { return p.total }

// InUse returns the bytes of the buffers that were not given back.
func (p *Pool) InUse() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.used
}

// Idle reports whether no memory is in use.
func (p *Pool) Idle() bool { return p.InUse() == 0 }

// Crowded reports whether more than half of the memory is in use, besides the caller's own bytes.
func (p *Pool) Crowded(own int64) bool { return p.InUse()-own > p.total/2 }

// ClassOf returns the buffer size for n bytes. There are only a few sizes, so that buffers can be reused.
func ClassOf(n int64) int {
	size := int64(4 << 10)
	for size < n {
		size <<= 2
	}
	return int(size)
}

// PowerOfTwo returns the smallest power of two that is at least n and at least WindowBytes.
func PowerOfTwo(n int64) int64 { return 1 << bits.Len64(uint64(max(n, WindowBytes)-1)) }
