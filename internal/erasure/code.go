package erasure

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"weed/internal/blob"
)

// Code says how one generation of a log was cut. It never changes. The log's bytes from Begin on are the Pieces, one after the
// other. Each piece is a data shard. Parity is computed as if zeros made all pieces equally long.
type Code struct {
	Volume blob.VolumeID `json:"volume"`
	ID     uint64        `json:"id,string"`
	Scheme
	Origin   Origin  `json:"origin"`
	Begin    int64   `json:"begin"`    // the length of the superblock
	Records  int64   `json:"records"`  // in the pieces
	Modified int64   `json:"modified"` // the log's last append, in Unix seconds
	Pieces   []Piece `json:"pieces"`
}

// Origin is the storage.Origin of the log: the compaction whose result was cut.
type Origin struct {
	Revision uint16 `json:"revision"`
	Floor    int64  `json:"floor"`
	Skipped  int64  `json:"skipped"`
	AsOf     int64  `json:"asOf"`
	Sum      uint32 `json:"sum"`
}

// Piece is the part of a log that one data shard holds.
type Piece struct {
	Bytes int64  `json:"bytes"`
	Sum   uint32 `json:"sum"` // CRC32-C
}

// ErrDamaged is the kind of error for bytes that do not match their checksum.
var ErrDamaged = errors.New("damaged")

// maxLogBytes is far above any log, and keeps sums of lengths from overflowing.
const maxLogBytes = 1 << 40

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// End returns the offset in the log's file at which the last piece ends.
func (c *Code) End() int64 { return c.Origin.Floor - c.Origin.Skipped }

// ShardBytes returns the length of a shard's content.
func (c *Code) ShardBytes(number int) (bytes int64) {
	if number < c.Data {
		return c.Pieces[number].Bytes
	}
	for _, p := range c.Pieces {
		bytes = max(bytes, p.Bytes)
	}
	return bytes
}

// PieceAt returns the offset in the log's file at which a piece begins.
func (c *Code) PieceAt(number int) int64 {
	at := c.Begin
	for _, p := range c.Pieces[:number] {
		at += p.Bytes
	}
	return at
}

// Shard returns the id of one of the code's shards.
func (c *Code) Shard(number int) ShardID { return ShardID{c.Volume, c.ID, number} }

// Check returns an error if the fields contradict each other.
func (c *Code) Check() error {
	if err := c.Scheme.Check(); err != nil {
		return err
	}
	fits := c.ID != 0 && len(c.Pieces) == c.Data && c.Origin.Skipped >= 0 && c.Begin > 0 && c.Begin < 1<<17
	for _, p := range c.Pieces {
		fits = fits && p.Bytes >= 0 && p.Bytes < maxLogBytes
	}
	if !fits || c.Origin.Floor < 0 || c.PieceAt(c.Data) != c.End() || c.Records < 1 || c.Records > c.End()-c.Begin {
		return fmt.Errorf("code %016x of volume %d contradicts itself", c.ID, c.Volume)
	}
	return nil
}

// HeaderBytes is the length of the header with which shard files and coded copies begin.
const HeaderBytes = 4096

// magic begins a header. Its first byte is no version of a volume, so older programs refuse a coded copy. The last one is the format.
const magic = "weedcod\x01"

// Header is the content of a file's header.
type Header struct {
	Code
	Number int `json:"number"` // of the shard, or NoShard
}

// NoShard is the Header.Number of a coded copy.
const NoShard = -1

// Bytes returns the HeaderBytes of a header.
func (h *Header) Bytes() []byte {
	text, _ := json.Marshal(h) // numbers only, and under 2 KiB for MaxShards
	b := make([]byte, HeaderBytes)
	copy(b, magic)
	binary.BigEndian.PutUint32(b[len(magic):], uint32(len(text)))
	copy(b[len(magic)+4:], text)
	binary.BigEndian.PutUint32(b[HeaderBytes-sumBytes:], crc32.Checksum(b[:HeaderBytes-sumBytes], castagnoli))
	return b
}

// HasHeader reports whether a file that begins with these eight bytes has a Header, of any format.
func HasHeader(first [8]byte) bool { return string(first[:len(magic)-1]) == magic[:len(magic)-1] }

// ReadHeader reads the header of a file. The error is ErrDamaged, or the disk's.
func ReadHeader(f io.ReaderAt) (*Header, error) {
	b := make([]byte, HeaderBytes)
	if n, err := f.ReadAt(b, 0); n < len(b) && !errors.Is(err, io.EOF) {
		return nil, err
	}
	text, length := b[len(magic)+4:HeaderBytes-sumBytes], binary.BigEndian.Uint32(b[len(magic):])
	if string(b[:len(magic)]) != magic || length > uint32(len(text)) ||
		binary.BigEndian.Uint32(b[HeaderBytes-sumBytes:]) != crc32.Checksum(b[:HeaderBytes-sumBytes], castagnoli) {
		return nil, fmt.Errorf("the header is %w, or from a newer program", ErrDamaged)
	}
	h := new(Header)
	err := json.Unmarshal(text[:length], h)
	if err == nil {
		err = h.Check()
	}
	if err == nil && (h.Number < NoShard || h.Number >= h.Shards()) {
		err = fmt.Errorf("%s has no shard %d", h.Scheme, h.Number)
	}
	if err != nil {
		return nil, fmt.Errorf("the header is %w: %w", ErrDamaged, err)
	}
	return h, nil
}
