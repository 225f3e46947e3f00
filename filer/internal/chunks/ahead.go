package chunks

import (
	"context"
	"sync"
	"time"
)

// A volume server reads and verifies a whole chunk before it responds. So a request that is sent early brings the chunk into that server's
// page cache, while the client gets the chunks before it. The responses wait in the kernel, and take no memory of this process.
//
// A read goes further ahead only when it had to wait for a chunk. So a slow client, or one that reads only the beginning, causes few reads.

const (
	// aheadBytes is how far before the end of a chunk the next chunk is requested in any case.
	aheadBytes = 1 << 20
	// maxAhead bounds the chunks that one read has requested beyond the current one.
	maxAhead = 8
	// maxAheadOfAll bounds those of all reads, apart from the next chunk of each. Each takes a connection or a file descriptor.
	maxAheadOfAll = 64
	// A chunk counts as so many fragments there. The fragments of a stripe are on different disks, so a read needs more of them at once.
	chunkWeight = 4
	// slowOpen is a wait for a chunk that the page cache does not explain.
	slowOpen = 2 * time.Millisecond
	// staleAhead is how long a response may lie unread before the read goes less far ahead.
	staleAhead = time.Second
)

// readAhead is the pieces of a Reader that are requested early.
type readAhead struct {
	requests []request // for pieces[1:], in order
	depth    int       // how many there should be; 0 is one, near the end of the current piece
}

type request struct {
	response chan opened
	uncount  func() // gives its share of Store.aheads back, once. The first request has no share
}

// opened is the response for a piece.
type opened struct {
	source source // nil if opening failed, or the response was given up
	at     time.Time
}

// adapt follows how long the client had to wait for a piece. The wait is negative if the piece had to wait for the client.
func (a *readAhead) adapt(wait time.Duration) {
	switch {
	case wait >= slowOpen:
		a.depth = min(max(2*a.depth, 2), maxAhead)
	case wait <= -staleAhead:
		a.depth /= 2
	}
}

// openFirst opens the first piece.
func (r *Reader) openFirst() (source, error) {
	if len(r.pieces) == 1 {
		return r.openNow()
	}
	began := time.Now()
	if f := r.pieces[0].chunk.Fragment; f.Data > 0 { // the disks of the first stripe seek at the same time
		r.requestAhead(int(f.Data-f.Position) - 1)
	}
	first, err := r.openNow()
	r.ahead.adapt(time.Since(began))
	return first, err
}

// prefetch opens the next pieces in the background. It is called when the client has taken some bytes.
func (r *Reader) prefetch() {
	a := &r.ahead
	want := a.depth
	if r.pieces[0].length <= aheadBytes {
		want = max(want, 1)
	}
	if k := int(r.pieces[0].chunk.Fragment.Data); k > 0 && a.depth > 0 { // each disk has its next fragment to read
		want = 2*k - 1
	}
	r.requestAhead(want)
}

// requestAhead opens pieces until so many are ahead of the current piece.
func (r *Reader) requestAhead(want int) {
	a := &r.ahead
	for n := len(a.requests); n < min(want, len(r.pieces)-1); n++ {
		p, weight := r.pieces[1+n], int64(chunkWeight)
		if p.chunk.IsFragment() {
			weight = 1
		}
		if n > 0 && !r.owner.aheads.TryAcquire(weight) {
			return
		}
		q := request{response: make(chan opened)}
		if n > 0 {
			q.uncount = sync.OnceFunc(func() { r.owner.aheads.Release(weight) })
		}
		a.requests = append(a.requests, q)
		go func() {
			d, _ := r.owner.openEarly(r.ctx, p) // move tries again when it gets there, and reports the error
			r.owner.deliver(q, opened{d, time.Now()})
		}()
	}
}

// deliver waits until the read takes a response. A stale response is given up while more than half of the budget is in use. Otherwise a few
// paused clients would keep all others from reading ahead.
func (s *Store) deliver(q request, o opened) {
	const half = maxAheadOfAll * chunkWeight / 2
	for q.uncount != nil {
		select {
		case q.response <- o:
			return
		case <-time.After(staleAhead):
		}
		if s.aheads.TryAcquire(half) {
			s.aheads.Release(half)
			continue
		}
		if o.source != nil {
			_ = o.source.Close()
		}
		q.uncount()
		o.source, q.uncount = nil, nil
	}
	q.response <- o
}

// openEarly is openPiece that computes no fragment. A read that held memory for a later piece could keep its current piece from getting any.
func (s *Store) openEarly(ctx context.Context, p piece) (source, error) {
	if !p.chunk.IsFragment() {
		return s.openPiece(ctx, p)
	}
	set, err := setOf(ctx, p, s.cfg.Client.Columns().Locate)
	if err != nil {
		return nil, err
	}
	return s.openUnlessLate(ctx, p, set)
}

// takeAhead waits for the first response.
func (r *Reader) takeAhead() opened {
	a := &r.ahead
	o := <-a.requests[0].response
	if a.requests = a.requests[1:]; len(a.requests) > 0 {
		a.requests[0].uncount()
	}
	return o
}

// advance goes to the next piece.
func (r *Reader) advance() {
	r.closeNow()
	if r.pieces = r.pieces[1:]; len(r.ahead.requests) == 0 {
		return // move opens it
	}
	needed := time.Now()
	o := r.takeAhead()
	r.now = o.source
	r.ahead.adapt(o.at.Sub(needed))
}
