package erasure

import (
	"hash/crc32"
	"io"

	"weed/internal/crcmath"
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

// Sum completes a code after the last Add: it notes the checksum of each piece. With the trail of the log's compaction it reads only
// around the cuts. With nil it reads the whole log. The error is ErrDamaged if what it reads is not what the compaction has left.
func (c *Code) Sum(log io.ReaderAt, trail *Trail) error {
	if err := c.Check(); err != nil {
		return err
	}
	compacted := io.NewSectionReader(log, c.Begin, c.End()-c.Begin)
	if trail == nil {
		trail = NewTrail(compacted.Size())
		if err := eachChunk(compacted, 0, compacted.Size(), trail.Add); err != nil {
			return err
		}
	}
	if trail.sum != c.Origin.Sum || trail.length != compacted.Size() {
		return errChanged
	}
	field, end, before := crcmath.New(32, crc32.Castagnoli), int64(0), uint32(0)
	for i := range c.Pieces {
		piece := &c.Pieces[i]
		end += piece.Bytes
		sum, err := trail.sumUpTo(compacted, end)
		if err != nil {
			return err
		}
		piece.Sum, before = sum^uint32(field.Times(field.Shift(piece.Bytes), uint64(before))), sum
	}
	return nil
}
