package erasure

import (
	"fmt"
	"sync"
	"time"

	"weed/internal/disk/vfs"
)

const (
	// maxLeadBytes is how far a builder may be ahead of the slowest builder. The page cache has to keep so much of each piece.
	maxLeadBytes = 2 * vfs.RunBytes
	// feedPatience bounds the wait for a slower builder. A builder that has not asked for so long holds up nobody.
	feedPatience = 5 * time.Second
)

// A Plain is a copy that still has the log of a code. Offsets are those of its file.
type Plain interface {
	// Preload is vfs.Pass.Preload.
	Preload(p vfs.Pass, offset, length int64) error
	// ReadFull fills p.
	ReadFull(p []byte, offset int64) error
}

// A Feed serves all shards of a code from a plain copy, to builders that work at the same time. It keeps them near each other, so the
// disk reads each range once, and the other builders find the range in the page cache. That only saves time: a builder that comes
// late gets the same bytes. Its methods may be called concurrently.
type Feed struct {
	code    *Code
	loading []sync.Mutex // by piece

	mu       sync.Mutex // guards what follows
	builders []builder  // by shard
	moved    chan struct{}
}

// builder is the last request for a shard. The zero value is no builder.
type builder struct {
	offset int64
	at     time.Time
}

// NewFeed returns a feed without builders.
func NewFeed(code *Code) *Feed {
	return &Feed{code: code, loading: make([]sync.Mutex, code.Data), builders: make([]builder, code.Shards()), moved: make(chan struct{})}
}

// Code returns the code that is fed.
func (f *Feed) Code() *Code { return f.code }

// Read fills p, of at most ChunkBytes, with the content of a shard. Nothing checks these bytes here. A builder compares a data shard
// with the checksum of its piece, and the proof compares the parity with the data shards.
func (f *Feed) Read(from Plain, runs vfs.Runs, number int, p []byte, offset int64) error {
	code, length := f.code, int64(len(p))
	if number < 0 || number >= code.Shards() || offset < 0 || length == 0 || offset > code.ShardBytes(number)-length {
		return fmt.Errorf("%w: %w", ErrNoShard, errRange)
	}
	for timeout := time.After(feedPatience); timeout != nil; {
		moved := f.advance(number, offset, length)
		if moved == nil {
			break
		}
		select {
		case <-moved:
		case <-timeout:
			timeout = nil
		}
	}
	for piece := range code.Data {
		if piece != number && number < code.Data {
			continue
		}
		if err := f.preload(from, runs, piece, offset, length); err != nil {
			return err
		}
	}
	r := &Reader{Code: code, Network: pieces{code, from}}
	if number < code.Data {
		return r.Fetch(number, p, offset)
	}
	return r.Compute(number, p, offset)
}

// advance notes a request. If its builder is too far ahead, the result is closed when any builder has moved. Otherwise it is nil.
func (f *Feed) advance(number int, offset, length int64) <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := builder{offset, time.Now()}
	if offset+length == f.code.ShardBytes(number) {
		next = builder{}
	}
	if next.offset != f.builders[number].offset {
		close(f.moved)
		f.moved = make(chan struct{})
	}
	f.builders[number] = next
	for _, other := range f.builders {
		if offset > other.offset+maxLeadBytes && time.Since(other.at) < feedPatience {
			return f.moved
		}
	}
	return nil
}

func (f *Feed) preload(from Plain, runs vfs.Runs, piece int, offset, length int64) error {
	if within := offset % vfs.RunBytes; within != 0 && within+length <= vfs.RunBytes {
		return nil // this builder has loaded the run before, and need not wait for the next run of a faster builder
	}
	f.loading[piece].Lock()
	defer f.loading[piece].Unlock()
	begin := f.code.PieceAt(piece)
	return from.Preload(vfs.Pass{Begin: begin, End: begin + f.code.Pieces[piece].Bytes, Runs: runs}, begin+offset, length)
}

// pieces shows a plain copy as the holder of all data shards.
type pieces struct {
	code *Code
	from Plain
}

func (pieces) Near(string) bool { return true }

func (n pieces) Read(_ string, id ShardID, p []byte, offset int64) error {
	if id.Number >= n.code.Data {
		return ErrNoShard
	}
	return n.from.ReadFull(p, n.code.PieceAt(id.Number)+offset)
}
