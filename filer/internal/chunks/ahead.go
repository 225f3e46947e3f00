package chunks

import "time"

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
	// slowOpen is a wait for a chunk that the page cache does not explain.
	slowOpen = 2 * time.Millisecond
	// staleAhead is how long a response may lie unread before the read goes less far ahead.
	staleAhead = time.Second
)

// readAhead is the pieces of a Reader that are requested early.
type readAhead struct {
	requests []chan opened // for pieces[1:], in order
	depth    int           // how many there should be; 0 is one, near the end of the current piece
}

// opened is the response for a piece.
type opened struct {
	source source // nil if opening failed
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
		return r.owner.openPiece(r.ctx, r.pieces[0])
	}
	began := time.Now()
	first, err := r.owner.openPiece(r.ctx, r.pieces[0])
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
	for n := len(a.requests); n < min(want, len(r.pieces)-1) && (n == 0 || r.owner.aheads.TryAcquire(1)); n++ {
		response, p := make(chan opened, 1), r.pieces[1+n]
		a.requests = append(a.requests, response)
		go func() {
			d, _ := r.owner.openPiece(r.ctx, p) // move tries again when it gets there, and reports the error
			response <- opened{d, time.Now()}
		}()
	}
}

// takeAhead waits for the first response.
func (r *Reader) takeAhead() opened {
	a := &r.ahead
	o := <-a.requests[0]
	if a.requests = a.requests[1:]; len(a.requests) > 0 {
		r.owner.aheads.Release(1)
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
