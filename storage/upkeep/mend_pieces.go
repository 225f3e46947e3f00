package upkeep

import (
	"fmt"

	"weed/internal/disk/vfs"
	"weed/storage"
)

// pieces is a record of another copy, fetched piece by piece, as the file that a record.Scanner reads. A piece that is
// fetched again must be what it was: what is written then is what was verified.
type pieces struct {
	vfs.File // none
	name     string
	from     Source
	offset   int64 // of the record
	length   int64
	sums     []uint32
	seen     []bool
	buf      []byte
	at       int // the piece in buf, -1 for none
}

func newPieces(name string, from Source, offset, length int64) *pieces {
	n := (length + pieceSize - 1) / pieceSize
	return &pieces{name: name, from: from, offset: offset, length: length, at: -1,
		sums: make([]uint32, n), seen: make([]bool, n), buf: make([]byte, min(length, pieceSize))}
}

func (p *pieces) Name() string { return p.name }

// ReadAt reads within the record.
func (p *pieces) ReadAt(b []byte, offset int64) (n int, err error) {
	for n < len(b) {
		at := offset + int64(n) - p.offset
		piece, err := p.piece(int(at / pieceSize))
		if err != nil {
			return n, err
		}
		n += copy(b[n:], piece[at%pieceSize:])
	}
	return n, nil
}

// piece returns a piece, valid until the next call.
func (p *pieces) piece(i int) ([]byte, error) {
	start := int64(i) * pieceSize
	if start < 0 || start >= p.length {
		return nil, ErrUnfit
	}
	b := p.buf[:min(pieceSize, p.length-start)]
	if p.at == i {
		return b, nil
	}
	p.at = -1
	if err := p.from(b, p.offset+start); err != nil {
		return nil, err
	}
	sum := storage.Checksum(b)
	if p.seen[i] && p.sums[i] != sum {
		return nil, fmt.Errorf("%w: they change", ErrUnfit)
	}
	p.at, p.sums[i], p.seen[i] = i, sum, true
	return b, nil
}
