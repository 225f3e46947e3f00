package filer

import (
	"context"
	"errors"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
)

// errBusy says that there was no memory for a transfer in time.
var errBusy = errors.New("too many transfers are in flight: try again in a moment")

const (
	// windowBytes of a body are read at a time, into a buffer that the upload keeps to its end. It is all that a slow client holds
	// when memory is short.
	windowBytes = 64 << 10
	// windowsBytes is the memory of all windows: enough for 2,048 large uploads.
	windowsBytes = 128 << 20
	bufferWait   = 10 * time.Second
)

// buffers is a bounded amount of memory. Requests wait for it in order. A request must not wait while it holds a buffer that only
// it can give back. Returned buffers are kept for reuse. Those and the buffers in use never exceed 1.25 times the total.
type buffers struct {
	room  *semaphore.Weighted
	total int64

	shortages atomic.Uint64 // counts the calls of share that got less than they wanted
	waiting   atomic.Int32  // calls of get that wait

	mu        sync.Mutex
	spare     map[int][][]byte // by capacity
	used      int64            // bytes in use
	allocated int64            // bytes in use and in spare
}

func newBuffers(total int64) *buffers {
	return &buffers{room: semaphore.NewWeighted(total), total: total, spare: make(map[int][][]byte)}
}

// get waits for a buffer of n bytes, for bufferWait at most. Only who holds none may ask.
func (p *buffers) get(ctx context.Context, n int) ([]byte, error) {
	if b := p.try(n); b != nil {
		return b, nil
	}
	p.waiting.Add(1)
	defer p.waiting.Add(-1)
	limited, cancel := context.WithTimeout(ctx, bufferWait)
	defer cancel()
	if err := p.room.Acquire(limited, int64(n)); err != nil {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, errBusy
	}
	return p.make(n), nil
}

// share is get for a buffer of up to want bytes.
func (p *buffers) share(ctx context.Context, want int64) ([]byte, error) {
	n := p.fair(want)
	if n < want {
		p.shortages.Add(1)
	}
	if p.crowded(0) {
		n = p.reusable(n)
	}
	return p.get(ctx, int(n))
}

// reusable returns n, or the size of a somewhat smaller spare buffer if a new one would push spare ones out. Under load the sizes change all
// the time, and that garbage would double the memory of the process.
func (p *buffers) reusable(n int64) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	for size := n; size >= n/4 && size >= windowBytes && p.allocated+n > p.total+p.total/4; size /= 2 {
		if len(p.spare[int(size)]) > 0 {
			return size
		}
	}
	return n
}

// fair returns how much of want an upload gets now: at most half of the free memory, but no less than a window. So some memory is
// always left for the next upload, and uploads that ask again and again end up with about equal shares.
func (p *buffers) fair(want int64) int64 {
	for free := p.total - p.inUse(); want > windowBytes && want > free/2; {
		want = powerOfTwo(want) / 2
	}
	return want
}

// shortSince reports whether a request waits for memory, or has got too little since shortages had this count.
func (p *buffers) shortSince(count uint64) bool {
	return p.waiting.Load() > 0 || p.shortages.Load() != count
}

// try returns a buffer of n bytes if there is room for it, else nil.
func (p *buffers) try(n int) []byte {
	if !p.room.TryAcquire(int64(n)) {
		return nil
	}
	return p.make(n)
}

func (p *buffers) make(n int) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.used += int64(n)
	if list := p.spare[n]; len(list) > 0 {
		p.spare[n] = list[:len(list)-1]
		return list[len(list)-1]
	}
	p.allocated += int64(n)
	for size, list := range p.spare { // any of another size makes room
		for len(list) > 0 && p.allocated > p.total+p.total/4 {
			list[len(list)-1] = nil
			list = list[:len(list)-1]
			p.allocated -= int64(size)
		}
		p.spare[size] = list
	}
	return make([]byte, n)
}

// put gives a buffer back, whole as get or try returned it.
func (p *buffers) put(b []byte) {
	b = b[:cap(b)]
	p.mu.Lock()
	p.used -= int64(len(b))
	p.spare[len(b)] = append(p.spare[len(b)], b)
	p.mu.Unlock()
	p.room.Release(int64(len(b)))
}

// inUse returns the bytes of the buffers that were not given back.
func (p *buffers) inUse() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.used
}

// idle reports whether no memory is in use.
func (p *buffers) idle() bool { return p.inUse() == 0 }

// crowded reports whether more than half of the memory is in use, besides the caller's own bytes.
func (p *buffers) crowded(own int64) bool { return p.inUse()-own > p.total/2 }

// classOf returns the size of the buffer for n bytes: a few sizes, so that they can be used again.
func classOf(n int64) int {
	size := int64(4 << 10)
	for size < n {
		size <<= 2
	}
	return int(size)
}

// powerOfTwo returns the smallest one that is at least n, and at least a window.
func powerOfTwo(n int64) int64 { return 1 << bits.Len64(uint64(max(n, windowBytes)-1)) }
