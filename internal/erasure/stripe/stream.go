package stripe

import (
	"fmt"
	"hash/crc32"
	"io"

	"weed/internal/erasure"
)

// streamStepBytes of each sibling are in memory at a time.
const streamStepBytes = 32 << 10

// SiblingError says that the fragment of a position could not be read to its end, or had wrong bytes. Another sibling can take its place.
type SiblingError struct {
	Position int
	Err      error
}

func (e *SiblingError) Error() string { return fmt.Sprintf("fragment %d: %v", e.Position, e.Err) }

// Unwrap returns the reader's error, or erasure.ErrDamaged.
func (e *SiblingError) Unwrap() error { return e.Err }

// StreamBytes returns the length of the buffer for Stream.
func (l Layout) StreamBytes(w Window) int { return w.To - w.From + l.Shards()*streamStepBytes }

// Stream computes a window of a piece of data from readers of that window in k siblings, which it does not keep in memory. The other readers
// are nil. The header must verify the window. The result is a part of buf. Errors: *SiblingError, erasure.ErrDamaged.
func (h *Header) Stream(siblings []io.Reader, position int, w Window, buf []byte) ([]byte, error) {
	codec, err := h.Codec()
	if err != nil {
		return nil, err
	}
	piece, steps := buf[:w.To-w.From], buf[w.To-w.From:]
	rows, wanted, sums := make([][]byte, len(siblings)), make([]bool, len(siblings)), make([]uint32, len(siblings))
	wanted[position] = true
	for i := range sums {
		sums[i] = h.SumBefore(i, w.From)
	}
	for from := 0; from < len(piece); from += streamStepBytes {
		n := min(streamStepBytes, len(piece)-from)
		for i, r := range siblings {
			if rows[i] = nil; r == nil {
				continue
			}
			rows[i] = steps[i*streamStepBytes:][:n]
			stored := min(max(h.StoredBytes(i, w)-from, 0), n)
			if _, err := io.ReadFull(r, rows[i][:stored]); err != nil {
				return nil, &SiblingError{i, err}
			}
			clear(rows[i][stored:])
			sums[i] = crc32.Update(sums[i], castagnoli, rows[i][:stored])
		}
		rows[position] = piece[from:from]
		if err := codec.ReconstructSome(rows, wanted); err != nil {
			return nil, err
		}
	}
	for i, r := range siblings {
		if r != nil && sums[i] != h.SumBefore(i, w.To) {
			return nil, &SiblingError{i, erasure.ErrDamaged}
		}
	}
	piece = piece[:h.StoredBytes(position, w)]
	if crc32.Update(sums[position], castagnoli, piece) != h.SumBefore(position, w.To) {
		return nil, fmt.Errorf("the computed fragment of volume %d is %w", h.Volume(position), erasure.ErrDamaged)
	}
	return piece, nil
}
