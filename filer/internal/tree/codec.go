package tree

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"weed/filer/codec"
	"weed/internal/blob"
)

// The first byte of an entry names its layout (FORMAT.md). An entry uses the second layout only while it needs to, so that older programs can still
// read all other entries.
const (
	CodecVersion = 1
	codecPieces  = 2 // with chunks that are gaps, or parts of blobs
)

// ErrDamaged says that a record's value is not a valid entry.
var ErrDamaged = errors.New("damaged entry")

// Encode returns the value of an entry, as FORMAT.md describes it.
func (e *Entry) Encode() []byte {
	b := make([]byte, 0, 96+len(e.Mime)+40*len(e.Chunks))
	pieces := slices.ContainsFunc(e.Chunks, func(c codec.Chunk) bool { return !c.IsBlob() })
	if pieces {
		b = append(b, codecPieces)
	} else {
		b = append(b, CodecVersion)
	}
	b = binary.AppendVarint(b, e.Mtime.UnixNano())
	b = binary.AppendVarint(b, e.Crtime.UnixNano())
	b = binary.AppendUvarint(b, uint64(e.Mode))
	b = binary.AppendUvarint(b, uint64(e.UID))
	b = binary.AppendUvarint(b, uint64(e.GID))
	b = codec.AppendText(b, e.Mime)
	b = codec.AppendText(b, e.Replication)
	b = codec.AppendText(b, e.Collection)
	count, unit := e.TTL.Bytes()
	b = append(b, count, unit)
	b = binary.AppendVarint(b, e.Expires)
	b = codec.AppendText(b, string(e.MD5))
	b = codec.AppendTexts(b, e.Extended)
	if pieces {
		return codec.AppendPieces(b, e.Chunks)
	}
	return codec.AppendChunks(b, e.Chunks)
}

// Decode parses a value. It returns ErrDamaged for anything that Encode does not write.
func Decode(value []byte) (*Entry, error) {
	if len(value) == 0 || value[0] != CodecVersion && value[0] != codecPieces {
		return nil, fmt.Errorf("%w: unknown version", ErrDamaged)
	}
	d := codec.NewDecoder(value[1:])
	e := &Entry{}
	e.Mtime = time.Unix(0, d.Varint())
	e.Crtime = time.Unix(0, d.Varint())
	e.Mode = fs.FileMode(d.Uint32())
	e.UID, e.GID = d.Uint32(), d.Uint32()
	e.Mime = d.Text()
	e.Replication = d.Text()
	e.Collection = d.Text()
	if ttl := d.Take(2); ttl != nil {
		e.TTL = blob.TTLFromBytes(ttl[0], ttl[1])
	}
	e.Expires = d.Varint()
	if sum := d.Text(); sum != "" {
		e.MD5 = []byte(sum)
	}
	e.Extended = d.Texts()
	if value[0] == codecPieces {
		e.Chunks = d.Pieces()
	} else {
		e.Chunks = d.Chunks()
	}
	if !d.Done() {
		return nil, ErrDamaged
	}
	return e, nil
}
