package erasure

import (
	"fmt"
	"hash/crc32"
	"io"
)

// trailSteps keeps a Trail at 4 KiB, and the read for one cut at a thousandth of the log.
const trailSteps = 1024

var errChanged = fmt.Errorf("the log is %w: it has changed since its compaction", ErrDamaged)

// A Trail is the checksum of a log's compacted part, with the values that it has had at regular steps. A compaction reads the log
// before a scheme is chosen. Its trail gives the checksums of the pieces of any scheme.
type Trail struct {
	stepBytes, length int64
	sum               uint32
	before            []uint32 // the sum at the beginning of each step
}

// NewTrail returns an empty trail for up to so many bytes.
func NewTrail(most int64) *Trail { return &Trail{stepBytes: most/trailSteps + 1} }

// Add takes in the next bytes.
func (t *Trail) Add(b []byte) {
	for len(b) > 0 {
		if t.length%t.stepBytes == 0 {
			t.before = append(t.before, t.sum)
		}
		n := min(int64(len(b)), t.stepBytes-t.length%t.stepBytes)
		t.sum, t.length, b = crc32.Update(t.sum, castagnoli, b[:n]), t.length+n, b[n:]
	}
}

// Sum returns the CRC32-C of all bytes.
func (t *Trail) Sum() uint32 { return t.sum }

// sumUpTo returns the checksum of the first bytes. It reads their last step to its end, so that a flipped bit can't enter the result.
func (t *Trail) sumUpTo(compacted io.ReaderAt, end int64) (uint32, error) {
	if end == t.length {
		return t.sum, nil
	}
	step := end / t.stepBytes
	sum, stepEnd, want := t.before[step], min((step+1)*t.stepBytes, t.length), t.sum
	if stepEnd < t.length {
		want = t.before[step+1]
	}
	add := func(b []byte) { sum = crc32.Update(sum, castagnoli, b) }
	if err := eachChunk(compacted, step*t.stepBytes, end, add); err != nil {
		return 0, err
	}
	result := sum
	err := eachChunk(compacted, end, stepEnd, add)
	if err == nil && sum != want {
		err = errChanged
	}
	return result, err
}

func eachChunk(r io.ReaderAt, from, to int64, each func([]byte)) error {
	buf := takeBuffer()
	defer buffers.Put(buf)
	for ; from < to; from += ChunkBytes {
		b := buf[:min(ChunkBytes, to-from)]
		if n, err := r.ReadAt(b, from); n < len(b) {
			return err
		}
		each(b)
	}
	return nil
}
