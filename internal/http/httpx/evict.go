package httpx

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/valyala/fasthttp"
)

// A body has to be in memory as a whole, so a slow client can't give back a part of it. When other bodies wait for memory, slow
// clients lose their requests instead. Their response says to try again.

const (
	// slowStep is the time for growStepBytes, or for the rest of a body, from which on a client is slow.
	slowStep = time.Second
	// evictEvery is how often a waiter looks for slow clients.
	evictEvery = 100 * time.Millisecond
	// trifleBytes is less than a connection's own buffers. Such bodies are not watched.
	trifleBytes = 4 << 10
)

var errEvicted = fmt.Errorf("%w: this body arrived too slowly, and other requests needed its memory", ErrBusy)

// An arrival reads a body that holds memory of a Budget, and lets the Budget evict it while it waits for the client.
type arrival struct {
	body *Body
	src  source

	// Written between reads only. During a read the Budget looks at them, under its mutex.
	stepBegan time.Time // zero between steps
	stepBytes int

	evicted bool // guarded by the Budget's mutex
}

// Watch returns r, which reads the request's body into b. Its error is ErrBusy when the client is slow while others wait for memory.
func (b *Body) Watch(ctx *fasthttp.RequestCtx, r io.Reader) io.Reader {
	c, _ := connOf(ctx.Conn())
	return b.watch(source{conn: c, r: r}).r
}

func (b *Body) watch(src source) source {
	if src.conn == nil || b.claim.held <= trifleBytes {
		return src
	}
	if b.claim.age == 0 {
		b.claim.age = b.budget.ages.Add(1)
	}
	return source{conn: src.conn, r: &arrival{body: b, src: src}}
}

// Read implements io.Reader.
func (a *arrival) Read(p []byte) (int, error) {
	if a.stepBegan.IsZero() {
		a.stepBegan, a.stepBytes = time.Now(), 0
	}
	b := a.body.budget
	b.mu.Lock()
	b.reading[a] = struct{}{}
	b.mu.Unlock()
	n, err := a.src.r.Read(p)
	b.mu.Lock()
	delete(b.reading, a)
	evicted := a.evicted
	b.mu.Unlock()
	if evicted {
		a.src.conn.interrupted.Store(false)
		a.src.conn.readBy = 0 // evictSlow has changed the deadline
		return 0, errEvicted
	}
	if a.stepBytes += n; a.stepBytes >= growStepBytes {
		a.stepBegan = time.Time{}
	}
	return n, err
}

// evictSlow ends slow bodies until their memory is enough for all waiters. The youngest go first, so the oldest still finish.
func (b *Budget) evictSlow() {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if now.Sub(b.evictedAt) < evictEvery {
		return // another waiter has just done it, and the memory may be on its way
	}
	b.evictedAt = now
	missing := -b.free.Load()
	for _, w := range slices.Concat(b.growers, b.newcomers) {
		missing += w.need
	}
	youngestFirst := func(x, y *arrival) int { return cmp.Compare(y.body.claim.age, x.body.claim.age) }
	for _, a := range slices.SortedFunc(maps.Keys(b.reading), youngestFirst) {
		if missing <= 0 {
			return
		}
		// If input waits in the socket, the server is slow and not the client.
		if now.Sub(a.stepBegan) >= slowStep && !a.src.conn.readable() {
			a.evicted = true
			// A deadline ends the read. CloseRead would reset the connection of a client that goes on sending, before it has the response.
			a.src.conn.interrupted.Store(true)
			_ = a.src.conn.TCPConn.SetReadDeadline(time.Unix(1, 0))
			missing -= a.body.claim.held
		}
	}
}
