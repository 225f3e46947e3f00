package checksum

import (
	"hash"
	"sync"
	"sync/atomic"
)

// A Set is some algorithms.
type Set uint16

// SetOf returns the set of these algorithms; 0 adds nothing.
func SetOf(list ...Algorithm) (s Set) {
	for _, a := range list {
		if a != 0 {
			s |= 1 << a
		}
	}
	return s
}

// Has reports whether a is in the set.
func (s Set) Has(a Algorithm) bool { return s&(1<<a) != 0 }

// parallelBytes is the size from which hashing beside the upload gains more than its goroutines cost.
const parallelBytes = 1 << 20

const (
	blockBytes = 128 << 10
	maxBlocks  = 4 // of one digest in flight
)

// A Digest computes the checksums of one stream. A large stream is hashed by goroutines of its own while the next bytes
// arrive, with half a megabyte between. Close ends them.
type Digest struct {
	hashes [end]hash.Hash

	lanes []chan *block // nil while the caller's goroutine hashes
	room  chan struct{}
	last  *block // being filled
	wg    sync.WaitGroup
}

type block struct {
	bytes   [blockBytes]byte
	n       int
	readers atomic.Int32
}

var blocks = sync.Pool{New: func() any { return new(block) }}

// NewDigest returns a Digest for the algorithms of set. Size is that of the stream, or less than 0 when it is not known.
func NewDigest(set Set, size int64) *Digest {
	d := &Digest{}
	for a := range All {
		if set.Has(a) {
			d.hashes[a] = a.New()
		}
	}
	if set != 0 && (size < 0 || size >= parallelBytes) {
		d.start()
	}
	return d
}

// start gives each slow hash a lane of its own, and the fast ones one together.
func (d *Digest) start() {
	d.room = make(chan struct{}, maxBlocks)
	var fast []hash.Hash
	for a, h := range d.hashes {
		if h == nil {
			continue
		}
		if table[a].fast {
			fast = append(fast, h)
		} else {
			d.lane([]hash.Hash{h})
		}
	}
	if fast != nil {
		d.lane(fast)
	}
}

func (d *Digest) lane(hashes []hash.Hash) {
	in := make(chan *block, maxBlocks)
	d.lanes = append(d.lanes, in)
	d.wg.Go(func() {
		for b := range in {
			for _, h := range hashes {
				h.Write(b.bytes[:b.n])
			}
			if b.readers.Add(-1) == 0 {
				blocks.Put(b)
				<-d.room
			}
		}
	})
}

// Write takes more of the stream; p may be used again afterwards. It never fails.
func (d *Digest) Write(p []byte) (int, error) {
	if d.lanes == nil {
		for _, h := range d.hashes {
			if h != nil {
				h.Write(p)
			}
		}
		return len(p), nil
	}
	for rest := p; len(rest) > 0; {
		if d.last == nil {
			d.room <- struct{}{}
			d.last = blocks.Get().(*block)
			d.last.n = 0
		}
		n := copy(d.last.bytes[d.last.n:], rest)
		d.last.n += n
		rest = rest[n:]
		if d.last.n == blockBytes {
			d.pass()
		}
	}
	return len(p), nil
}

// pass gives the block being filled to all lanes.
func (d *Digest) pass() {
	b := d.last
	d.last = nil
	b.readers.Store(int32(len(d.lanes)))
	for _, lane := range d.lanes {
		lane <- b
	}
}

// Close waits until all that was written is hashed. It may be called again; Write may not.
func (d *Digest) Close() {
	if d.last != nil {
		d.pass()
	}
	for _, lane := range d.lanes {
		close(lane)
	}
	d.wg.Wait()
	d.lanes = nil
}

// Sum closes the digest and returns the checksum of an algorithm of its set, or nil for another.
func (d *Digest) Sum(a Algorithm) []byte {
	d.Close()
	if d.hashes[a] == nil {
		return nil
	}
	return d.hashes[a].Sum(nil)
}
