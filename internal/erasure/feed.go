package erasure

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"weed/internal/disk/vfs"
)

const (
	// maxLeadBytes is how far a builder may be ahead of the slowest builder. The page cache has to keep that and one run of each piece.
	maxLeadBytes = vfs.RunBytes / 2
	// feedPatience bounds the wait for a slower builder.
	feedPatience = 5 * time.Second
	// A builder that has not asked for builderGone holds up nobody. On a disk that is busy with clients, one run takes many seconds.
	builderGone = 30 * time.Second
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
	return &Feed{code: code, loading: make([]sync.Mutex, code.Data), moved: make(chan struct{})}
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
	slowest := f.awaitOthers(number, offset, length)
	for piece := range code.Data {
		if piece != number && number < code.Data {
			continue
		}
		begin := code.PieceAt(piece)
		pass := vfs.Pass{Begin: begin, End: begin + code.Pieces[piece].Bytes, Done: begin + slowest, Runs: runs}
		if err := f.preload(from, pass, piece, offset, length); err != nil {
			return err
		}
	}
	r := &Reader{Code: code, Network: pieces{code, from}}
	if number < code.Data {
		return r.Fetch(number, p, offset)
	}
	return r.Compute(number, p, offset)
}

// awaitOthers holds a request back while it is too far ahead. It returns the offset of the slowest builder.
func (f *Feed) awaitOthers(number int, offset, length int64) int64 {
	for timeout := time.After(feedPatience); ; {
		slowest, moved := f.advance(number, offset, length)
		if offset <= slowest+maxLeadBytes {
			return slowest
		}
		select {
		case <-moved:
		case <-timeout:
			return slowest
		}
	}
}

// advance notes a request. moved is closed when any builder has moved again.
func (f *Feed) advance(number int, offset, length int64) (slowest int64, moved <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.builders == nil { // the others are about to begin, too
		f.builders = slices.Repeat([]builder{{at: time.Now()}}, f.code.Shards())
	}
	next := builder{offset, time.Now()}
	if offset+length == f.code.ShardBytes(number) {
		next = builder{}
	}
	if next.offset != f.builders[number].offset {
		close(f.moved)
		f.moved = make(chan struct{})
	}
	f.builders[number] = next
	slowest = offset
	for _, other := range f.builders {
		if time.Since(other.at) < builderGone {
			slowest = min(slowest, other.offset)
		}
	}
	return slowest, f.moved
}

func (f *Feed) preload(from Plain, pass vfs.Pass, piece int, offset, length int64) error {
	if within := offset % vfs.RunBytes; within != 0 && within+length <= vfs.RunBytes {
		return nil // this builder has loaded the run before, and need not wait for the next run of a faster builder
	}
	f.loading[piece].Lock()
	defer f.loading[piece].Unlock()
	return from.Preload(pass, pass.Begin+offset, length)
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
