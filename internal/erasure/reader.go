package erasure

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/reedsolomon"
	"golang.org/x/sync/semaphore"
)

// ErrLost says that too few shards can be read to compute a range. They may come back.
var ErrLost = errors.New("too few shards can be read")

// ErrLate says that a holder has not responded in time. Beside ErrLost, it says that the late holders would be enough.
var ErrLate = errors.New("is late")

// A Waiter is a Network that gives up early on a late holder, and can also wait longer.
type Waiter interface {
	// Longer returns the network for the next attempt of a read that first failed at a time, or nil if the read has waited long enough.
	Longer(failed time.Time) Network
}

// A Network reads shards from the servers that hold them.
type Network interface {
	// Read fills p, of at most ChunkBytes, with checked bytes of a shard. It must fail quickly for a holder that is known to be down.
	Read(holder string, id ShardID, p []byte, offset int64) error
	// Near reports whether a read from a holder stays within this process.
	Near(holder string) bool
}

// Reader reads the shards of a code. Its methods may be called concurrently.
type Reader struct {
	*Code
	Holders []string // by shard number; "" or missing where there is none
	Network Network
}

// computing bounds the memory of all ranges that this process computes at once.
var computing = semaphore.NewWeighted(MaxShards * ChunkBytes * 2)

// codecs holds a reedsolomon.Encoder for each Scheme. An encoder caches the matrices that it has inverted.
var codecs sync.Map

// Codec returns the encoder of a scheme, which shards and stripes share.
func (s Scheme) Codec() (reedsolomon.Encoder, error) {
	if known, ok := codecs.Load(s); ok {
		return known.(reedsolomon.Encoder), nil
	}
	codec, err := reedsolomon.New(s.Data, s.Parity, reedsolomon.WithMaxGoroutines(1)) // one core outruns disks and network
	if err == nil {
		codecs.Store(s, codec)
	}
	return codec, err
}

// ReadLog fills p with bytes of the log's file, which lie between Begin and End. The error is ErrLost. It comes with all bytes
// before the first lost block, because a scan reads far beyond the record that it needs.
func (r *Reader) ReadLog(p []byte, offset int64) (read int, err error) {
	r.Load(offset, int64(len(p)))
	offset -= r.Begin
	for number, most := 0, int64(ChunkBytes); read < len(p); {
		left := r.Pieces[number].Bytes - offset
		if left <= 0 {
			number, offset = number+1, -left
			continue
		}
		n, inBlock := min(int64(len(p)-read), left, most), contentBytes-offset%contentBytes
		switch err := r.ReadShard(number, p[read:][:n], offset); {
		case err == nil:
			read, offset = read+int(n), offset+n
		case n <= inBlock, errors.Is(err, ErrLate):
			return read, err
		default:
			most = max(n/2, inBlock)
		}
	}
	return read, nil
}

// ReadShard fills p, of at most ChunkBytes, from a shard's holder, or else computes it from the others. The error is ErrLost.
func (r *Reader) ReadShard(number int, p []byte, offset int64) error {
	err := r.fetchOrCompute(number, p, offset)
	waiter, waits := r.Network.(Waiter)
	if err == nil || !waits {
		return err
	}
	for failed, again := time.Now(), *r; errors.Is(err, ErrLate); {
		if again.Network = waiter.Longer(failed); again.Network == nil {
			break
		}
		err = again.fetchOrCompute(number, p, offset)
	}
	return err
}

func (r *Reader) fetchOrCompute(number int, p []byte, offset int64) error {
	failed := r.Fetch(number, p, offset)
	if failed == nil {
		return nil
	}
	if err := r.Compute(number, p, offset); err != nil {
		if errors.Is(failed, ErrLate) {
			return fmt.Errorf("%w; shard %d: %w", err, number, failed)
		}
		return fmt.Errorf("%w; shard %d: %v", err, number, failed) // not wrapped: a holder's damage is not the caller's damage
	}
	return nil
}

func (r *Reader) holder(number int) string {
	if number < len(r.Holders) {
		return r.Holders[number]
	}
	return ""
}

// Fetch fills p from a shard's holder. What lies beyond the end of the shard is zeros, and needs no holder.
func (r *Reader) Fetch(number int, p []byte, offset int64) error {
	n := min(int64(len(p)), max(r.ShardBytes(number)-offset, 0))
	if clear(p[n:]); n == 0 {
		return nil
	}
	return r.Network.Read(r.holder(number), r.Shard(number), p[:n], offset)
}

// Compute fills p from the same range of the other shards. The error is ErrLost.
func (r *Reader) Compute(number int, p []byte, offset int64) error {
	codec, err := r.Codec()
	if err != nil {
		return err
	}
	rows, release := r.takeRows(len(p))
	defer release()
	parts, found, late, reasons := make([][]byte, r.Shards()), 0, 0, ""
	for others := r.cheapestFirst(number, offset); found < r.Data; {
		if len(others) < r.Data-found {
			err := fmt.Errorf("volume %d: %w: %s needs %d of its %d%s", r.Volume, ErrLost, r.Scheme, r.Data, r.Shards(), reasons)
			if found+late+len(others) >= r.Data {
				err = fmt.Errorf("%w; a holder that is needed %w", err, ErrLate)
			}
			return err
		}
		asked := others[:r.Data-found]
		others = others[len(asked):]
		for i, err := range r.fetchAll(asked, rows, offset) {
			if errors.Is(err, ErrLate) {
				late++
			}
			if err != nil {
				reasons += fmt.Sprintf("; shard %d: %s", asked[i], strings.TrimSpace(err.Error()))
				continue
			}
			parts[asked[i]], found = rows[asked[i]], found+1
		}
	}
	for i, part := range parts {
		if part == nil {
			parts[i] = rows[i][:0] // missing, with memory for the result
		}
	}
	// Parity is computed from all data shards.
	wanted := make([]bool, r.Shards())
	for i := range wanted {
		wanted[i] = i == number || number >= r.Data && i < r.Data
	}
	err = codec.ReconstructSome(parts, wanted)
	copy(p, parts[number])
	return err
}

// takeRows returns memory for the same range of each shard.
func (r *Reader) takeRows(length int) (rows [][]byte, release func()) {
	rows = make([][]byte, r.Shards())
	bytes := int64(len(rows) * length)
	if bytes > ChunkBytes {
		bytes = int64(len(rows) * ChunkBytes)
	}
	_ = computing.Acquire(context.Background(), bytes) // fails only when its context ends
	var taken []*buffer
	for i := range rows {
		if bytes <= ChunkBytes {
			rows[i] = make([]byte, length)
			continue
		}
		taken = append(taken, takeBuffer())
		rows[i] = taken[i][:length]
	}
	return rows, func() {
		for _, b := range taken {
			buffers.Put(b)
		}
		computing.Release(bytes)
	}
}

// cheapestFirst returns the numbers of all shards but one. Those that need no request come first.
func (r *Reader) cheapestFirst(but int, offset int64) []int {
	var near, far []int
	for number := range r.Shards() {
		switch {
		case number == but:
		case r.isCheap(number, offset):
			near = append(near, number)
		default:
			far = append(far, number)
		}
	}
	return append(near, far...)
}

func (r *Reader) isCheap(number int, offset int64) bool {
	return offset >= r.ShardBytes(number) || r.Network.Near(r.holder(number))
}

// fetchAll fills the rows of some shards at the same time, and returns an error or nil for each.
func (r *Reader) fetchAll(numbers []int, rows [][]byte, offset int64) []error {
	errs := make([]error, len(numbers))
	var group sync.WaitGroup
	for i, number := range numbers {
		if i == len(numbers)-1 || r.isCheap(number, offset) {
			errs[i] = r.Fetch(number, rows[number], offset)
		} else {
			group.Go(func() { errs[i] = r.Fetch(number, rows[number], offset) })
		}
	}
	group.Wait()
	return errs
}
