// Package codec has the parts that the values of all records share, whichever kind they are of: numbers, texts and
// chunks. filer/FORMAT.md has the bytes.
package codec

import (
	"encoding/binary"
	"slices"
	"unsafe"

	"weed/internal/blob"
)

// Chunk is a run of a content's bytes: a blob, a part of one, or a gap.
type Chunk struct {
	FID   blob.FileID // none of a gap, which has no blob and reads as zeros
	Size  int64
	Mtime int64  // unix nanoseconds
	ETag  string // of the blob, without quotes

	// Of a part of a blob: the bytes of the blob before it, and of the whole blob. Both are 0 where it is the whole.
	Skip, Blob int64

	Data string // the bytes themselves, of a content that lies in its record: it is the only chunk there, and has no blob

	Fragment Fragment
}

// IsGap reports whether the chunk has no blob.
func (c *Chunk) IsGap() bool { return c.FID.Volume == 0 }

// IsBlob reports whether the chunk is a blob, from its first byte to its last.
func (c *Chunk) IsBlob() bool { return c.FID.Volume != 0 && c.Blob == 0 }

// BlobSize returns the bytes of the blob that the chunk is, or is a part of.
func (c *Chunk) BlobSize() int64 {
	if c.Blob != 0 {
		return c.Blob
	}
	return c.Size
}

// Slice returns a part of the chunk that is not empty.
func (c *Chunk) Slice(from, to int64) Chunk {
	part := *c
	part.Size = to - from
	if c.Data != "" {
		part.Data = c.Data[from:to]
	}
	if c.IsGap() || part.Size == c.Size {
		return part
	}
	part.Skip, part.Blob = c.Skip+from, c.BlobSize()
	return part
}

// FIDs returns the blobs of a content, each once, as the store is to drop them.
func FIDs(chunks []Chunk) []string {
	if len(chunks) == 0 {
		return nil
	}
	list := make([]string, 0, len(chunks))
	var parted map[blob.FileID]bool // of which there may be several parts
	for i := range chunks {
		c := &chunks[i]
		if c.IsGap() || parted[c.FID] {
			continue
		}
		if !c.IsBlob() {
			if parted == nil {
				parted = make(map[blob.FileID]bool)
			}
			parted[c.FID] = true
		}
		list = append(list, c.FID.String())
	}
	return list
}

// What a chunk takes in a value at least: it bounds what a damaged count can make us allocate.
const (
	MinChunkBytes = 9
	minGapBytes   = 2
)

// AppendText appends a length and so many bytes.
func AppendText(b []byte, s string) []byte {
	b = binary.AppendUvarint(b, uint64(len(s)))
	return append(b, s...)
}

// AppendTexts appends a number and so many names with their texts, in order of the names.
func AppendTexts(b []byte, texts map[string]string) []byte {
	b = binary.AppendUvarint(b, uint64(len(texts)))
	names := make([]string, 0, 8) // most often they stay on the stack
	for name := range texts {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		b = AppendText(AppendText(b, name), texts[name])
	}
	return b
}

// AppendChunks appends a number and so many chunks, all of which are blobs.
func AppendChunks(b []byte, chunks []Chunk) []byte {
	b = binary.AppendUvarint(b, uint64(len(chunks)))
	for i := range chunks {
		b = appendChunk(b, &chunks[i])
	}
	return b
}

func appendChunk(b []byte, c *Chunk) []byte {
	b = binary.AppendUvarint(b, uint64(c.FID.Volume))
	b = binary.AppendUvarint(b, uint64(c.FID.Key))
	b = binary.BigEndian.AppendUint32(b, uint32(c.FID.Cookie))
	b = binary.AppendUvarint(b, uint64(c.Size))
	b = binary.AppendVarint(b, c.Mtime)
	return AppendText(b, c.ETag)
}

// AppendPieces appends a number and so many chunks of any kind.
func AppendPieces(b []byte, chunks []Chunk) []byte {
	b = binary.AppendUvarint(b, uint64(len(chunks)))
	for i := range chunks {
		c := &chunks[i]
		if c.IsGap() {
			b = binary.AppendUvarint(append(b, 0), uint64(c.Size))
			continue
		}
		b = appendChunk(b, c)
		b = binary.AppendUvarint(b, uint64(c.Skip))
		b = binary.AppendUvarint(b, uint64(c.Blob))
	}
	return b
}

// Decoder takes fields off a value. Once one does not fit, it is bad and yields zeros.
type Decoder struct {
	b      []byte
	bad    bool
	shared bool
}

// NewDecoder returns a decoder of b, which texts are copied from.
func NewDecoder(b []byte) *Decoder { return &Decoder{b: b} }

// NewSharing returns a decoder of b whose texts lie in b: nobody may change that any more.
func NewSharing(b []byte) *Decoder { return &Decoder{b: b, shared: true} }

// Fail makes the value a bad one.
func (d *Decoder) Fail() { d.b, d.bad = nil, true }

// Bad reports whether something did not fit.
func (d *Decoder) Bad() bool { return d.bad }

// Done reports whether all of the value was read, and was good.
func (d *Decoder) Done() bool { return !d.bad && len(d.b) == 0 }

// Take returns the next n bytes, nil if there are fewer.
func (d *Decoder) Take(n int) []byte {
	if n > len(d.b) {
		d.Fail()
		return nil
	}
	head := d.b[:n]
	d.b = d.b[n:]
	return head
}

// Byte returns the next byte.
func (d *Decoder) Byte() byte {
	if b := d.Take(1); b != nil {
		return b[0]
	}
	return 0
}

// Uvarint returns a number.
func (d *Decoder) Uvarint() uint64 {
	v, n := binary.Uvarint(d.b)
	if n <= 0 {
		d.Fail()
		return 0
	}
	d.b = d.b[n:]
	return v
}

// Varint returns a number with a sign.
func (d *Decoder) Varint() int64 {
	v, n := binary.Varint(d.b)
	if n <= 0 {
		d.Fail()
		return 0
	}
	d.b = d.b[n:]
	return v
}

// Size returns a number of bytes.
func (d *Decoder) Size() int64 {
	n := int64(d.Uvarint())
	if n < 0 {
		d.Fail()
		return 0
	}
	return n
}

// Uint32 returns a number of up to 32 bits.
func (d *Decoder) Uint32() uint32 {
	v := d.Uvarint()
	if v > 1<<32-1 {
		d.Fail()
		return 0
	}
	return uint32(v)
}

// Count returns the number of things that take at least size bytes each.
func (d *Decoder) Count(size int) int {
	n := d.Uvarint()
	if left := uint64(len(d.b)); n > left || n*uint64(size) > left { // a division would take most of the time of a short text
		d.Fail()
		return 0
	}
	return int(n)
}

// Text returns a text.
func (d *Decoder) Text() string {
	text := d.Take(d.Count(1))
	if d.shared {
		return unsafe.String(unsafe.SliceData(text), len(text))
	}
	return string(text)
}

// Texts returns names with their texts, nil if there are none.
func (d *Decoder) Texts() map[string]string {
	n := d.Count(2)
	if n == 0 {
		return nil
	}
	texts := make(map[string]string, n)
	for range n {
		name := d.Text()
		texts[name] = d.Text()
	}
	return texts
}

// Chunks returns a list of chunks, nil if it is empty.
func (d *Decoder) Chunks() []Chunk {
	n := d.Count(MinChunkBytes)
	if n == 0 {
		return nil
	}
	chunks := make([]Chunk, n)
	for i := range chunks {
		c := &chunks[i]
		c.FID.Volume = blob.VolumeID(d.Uint32())
		if d.chunk(c); c.FID.Volume == 0 {
			d.Fail()
		}
	}
	return chunks
}

// chunk reads the fields of a chunk behind its volume.
func (d *Decoder) chunk(c *Chunk) {
	c.FID.Key = blob.Key(d.Uvarint())
	if cookie := d.Take(4); cookie != nil {
		c.FID.Cookie = blob.Cookie(binary.BigEndian.Uint32(cookie))
	}
	c.Size = d.Size()
	c.Mtime = d.Varint()
	c.ETag = d.Text()
}

// Pieces returns a list of chunks of any kind, nil if it is empty.
func (d *Decoder) Pieces() []Chunk {
	n := d.Count(minGapBytes)
	if n == 0 {
		return nil
	}
	chunks := make([]Chunk, n)
	for i := range chunks {
		c := &chunks[i]
		if c.FID.Volume = blob.VolumeID(d.Uint32()); c.FID.Volume == 0 {
			c.Size = d.Size()
			continue
		}
		d.chunk(c)
		c.Skip, c.Blob = d.Size(), d.Size()
		if c.Blob == 0 && c.Skip != 0 || c.Blob != 0 && (c.Skip > c.Blob || c.Size > c.Blob-c.Skip) {
			d.Fail()
		}
	}
	return chunks
}
