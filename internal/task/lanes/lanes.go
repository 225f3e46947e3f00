// Package lanes computes the MD5 or the SHA-256 of several streams at once.
//
// These digests are the largest costs of an upload: ETags need the one, and signatures the other. Each step of a digest waits for the
// one before, so one stream can't be hashed faster. But a processor has room for more streams meanwhile, which then cost little.
//
// Streams meet because the work is put off. Add only queues a piece, and its owner goes on to store it. The first Wait hashes that
// piece, and in the other lanes what other streams have queued meanwhile. Nobody waits for company, and there is no goroutine here.
// A stream without company goes through Go's library, and so do all on a processor that has no lanes.
package lanes

import (
	"container/list"
	"hash"
	"sync"
)

const (
	// MinBytes is the length from which on a content gains by a lane.
	MinBytes = 16 << 10
	// turnBytes of each lane are hashed at a time. Then free lanes are filled again, and the scheduler can stop the goroutine.
	turnBytes = 128 << 10
)

// A Pool is where streams meet. Many goroutines may use it.
type Pool struct {
	algorithm *Algorithm

	mu    sync.Mutex // guards the rest, and the queues of all streams
	ready list.List  // of *Stream: they have pieces, and nobody hashes them
}

// NewPool returns a pool for streams of one algorithm.
func NewPool(a *Algorithm) *Pool { return &Pool{algorithm: a} }

// A Stream is the digest of one content.
type Stream struct {
	pool *Pool

	queue   [][]byte      // the rest of each piece that is not done
	done    int           // pieces
	place   *list.Element // in ready, nil if it is not there
	changed sync.Cond     // a piece is done, or the stream is ready again

	// Used by the goroutine that has taken the stream out of ready.
	sum    hash.Hash
	length uint64 // of what sum has
	saved  []byte // sum, while it is in a lane
}

// A Piece is bytes of a stream that may still be needed.
type Piece struct {
	stream *Stream
	number int // from 1
}

// New begins a stream.
func (p *Pool) New() *Stream {
	s := &Stream{pool: p, sum: p.algorithm.new()}
	s.changed.L = &p.mu
	return s
}

// Add queues the next bytes of the content. The caller must call Wait, and leave data as it is until that has returned.
func (s *Stream) Add(data []byte) Piece {
	s.pool.mu.Lock()
	defer s.pool.mu.Unlock()
	if s.queue = append(s.queue, data); len(s.queue) == 1 {
		s.place = s.pool.ready.PushBack(s)
	}
	return Piece{s, s.done + len(s.queue)}
}

// Sum returns the digest of the content, after Wait for its last piece.
func (s *Stream) Sum() []byte { return s.sum.Sum(nil) }

// Wait returns when the piece is hashed, and so are all before it.
func (c Piece) Wait() {
	s, p := c.stream, c.stream.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	for s.done < c.number {
		if s.place == nil { // it is in a lane of another goroutine
			s.changed.Wait()
			continue
		}
		p.drive(c)
	}
}

// drive hashes until a piece is done, whose stream is ready. It holds mu between its turns only.
func (p *Pool) drive(c Piece) {
	a, taken := p.algorithm, make([]*Stream, 0, maxLanes)
	var data [maxLanes][]byte
	take := func(s *Stream) {
		p.ready.Remove(s.place)
		s.place, taken = nil, append(taken, s)
	}
	for take(c.stream); c.stream.done < c.number; {
		for len(taken)+p.ready.Len() >= a.minStreams && len(taken) < a.lanes && p.ready.Len() > 0 {
			take(p.ready.Front().Value.(*Stream))
		}
		for i, s := range taken {
			data[i] = s.queue[0]
		}
		p.mu.Unlock()
		a.turn(taken, data[:len(taken)])
		p.mu.Lock()
		busy := taken[:0]
		for i, s := range taken {
			if s.advance(data[i]); len(s.queue) > 0 {
				busy = append(busy, s)
			}
		}
		taken = busy
	}
	for _, s := range taken { // whoever waits for one of these goes on from here
		s.place = p.ready.PushFront(s)
		s.changed.Broadcast()
	}
}

// advance notes what is left of the first piece.
func (s *Stream) advance(rest []byte) {
	if s.queue[0] = rest; len(rest) == 0 {
		s.queue[0] = nil
		s.queue, s.done = s.queue[1:], s.done+1
		s.changed.Broadcast()
	}
}
