package erasure

import (
	"fmt"
	"hash/crc32"
	"io"
)

// uncutBytes is the size up to which a record stays in one piece, and so takes one read. A larger record is cut where the pieces
// become equal, because each parity shard is as long as the longest piece.
const uncutBytes = 1 << 20

// Add takes in the next record of the log, and ends the pieces that reach their share with it. The caller has set Scheme, Origin
// and Begin, and calls Add for each record up to End.
func (c *Code) Add(begin, end int64) {
	c.Records++
	for len(c.Pieces) < c.Data {
		cut := c.Begin + (c.End()-c.Begin)*int64(len(c.Pieces)+1)/int64(c.Data)
		switch {
		case cut > end:
			return
		case end-begin > uncutBytes:
		case cut-begin < end-cut:
			cut = begin
		default:
			cut = end
		}
		c.Pieces = append(c.Pieces, Piece{Bytes: cut - c.PieceAt(len(c.Pieces))})
	}
}

// Sum completes a code after the last Add: it reads the log, and notes the checksum of each piece. The error is ErrDamaged if the
// log is not what its compaction wrote.
func (c *Code) Sum(log io.ReaderAt) error {
	if err := c.Check(); err != nil {
		return err
	}
	buf := takeBuffer()
	defer buffers.Put(buf)
	whole := uint32(0)
	for i := range c.Pieces {
		piece, at := &c.Pieces[i], c.PieceAt(i)
		for offset := int64(0); offset < piece.Bytes; offset += ChunkBytes {
			b := buf[:min(ChunkBytes, piece.Bytes-offset)]
			if n, err := log.ReadAt(b, at+offset); n < len(b) {
				return err
			}
			piece.Sum, whole = crc32.Update(piece.Sum, castagnoli, b), crc32.Update(whole, castagnoli, b)
		}
	}
	if whole != c.Origin.Sum {
		return fmt.Errorf("the log is %w: it has changed since its compaction", ErrDamaged)
	}
	return nil
}
