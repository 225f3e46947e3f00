// Package md5lanes computes the MD5 of several streams at once.
//
// MD5 is the largest cost of an upload, and ETags need it. Each of its steps waits for the one before, so one stream can't be
// hashed faster. But a vector register has room for eight streams, which then cost little more than one.
//
// Streams meet because the work is put off. Add only queues a piece, and its owner goes on to store it. The first Wait hashes that
// piece, and in the other lanes what other streams have queued meanwhile. Nobody waits for company, and there is no goroutine here.
// One or two streams, and all on a processor without AVX2, go through crypto/md5.
package md5lanes

import (
	"container/list"
	"crypto/md5" //nolint:gosec // ETags and Content-MD5 (RFC 1864), not signatures
	"hash"
	"sync"
)

const (
	lanes = 8
	// minStreams are worth it. A lane takes 1.4 times as long as crypto/md5: two streams would be slower, and save little.
	minStreams = 3
	// minBytes is the length from which on a content gains by a lane.
	minBytes = 16 << 10
	// turnBytes of each lane are hashed at a time. Then free lanes are filled again, and the scheduler can stop the goroutine.
	turnBytes = 128 << 10
)

// A Pool is where streams meet. The zero Pool is ready for use by many goroutines.
type Pool struct {
	mu    sync.Mutex // guards the rest, and the queues of all streams
	ready list.List  // of *Stream: they have pieces, and nobody hashes them
}

// A Stream is the MD5 of one content.
type Stream struct {
	pool *Pool

	queue   [][]byte      // the rest of each piece that is not done
	done    int           // pieces
	place   *list.Element // in ready, nil if it is not there
	changed sync.Cond     // a piece is done, or the stream is ready again

	// Used by the goroutine that has taken the stream out of ready.
	sum    hash.Hash
	length uint64     // of what sum has
	saved  savedState // sum, while it is in a lane
}

// A Piece is bytes of a stream that may still be needed.
type Piece struct {
	stream *Stream
	number int // from 1
}

// Sum returns the MD5 of a content that is one piece. It calls meanwhile, which may read data, before it hashes anything.
func (p *Pool) Sum(data []byte, meanwhile func()) [md5.Size]byte {
	if len(data) < minBytes {
		meanwhile()
		return md5.Sum(data) //nolint:gosec // see the import
	}
	s := p.New()
	piece := s.Add(data)
	meanwhile()
	piece.Wait()
	return s.Sum()
}

// New begins a stream.
func (p *Pool) New() *Stream {
	s := &Stream{pool: p, sum: md5.New()} //nolint:gosec // see the import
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

// Sum returns the MD5 of the content, after Wait for its last piece.
func (s *Stream) Sum() (sum [md5.Size]byte) {
	s.sum.Sum(sum[:0])
	return sum
}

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
	taken := make([]*Stream, 0, lanes)
	var data [lanes][]byte
	take := func(s *Stream) {
		p.ready.Remove(s.place)
		s.place, taken = nil, append(taken, s)
	}
	for take(c.stream); c.stream.done < c.number; {
		for hasLanes && len(taken)+p.ready.Len() >= minStreams && len(taken) < lanes && p.ready.Len() > 0 {
			take(p.ready.Front().Value.(*Stream))
		}
		for i, s := range taken {
			data[i] = s.queue[0]
		}
		p.mu.Unlock()
		turn(taken, data[:len(taken)])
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
