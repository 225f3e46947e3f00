package stripe

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"weed/internal/blob"
	"weed/internal/erasure"
)

// Pair is the name of the pair in which each fragment has its Header. Any uploader can set a pair, so it means nothing outside a column.
const Pair = "Stripe"

// ErrHeader is the kind of error for a text that is no Header of the key.
var ErrHeader = errors.New("malformed header of a stripe")

// Header describes a stripe. All its fragments have the same header.
type Header struct {
	Layout
	Sums [erasure.MaxShards]uint32 // the CRC32-C of each fragment as it is stored, by position
	// blocks has the running checksums at the end of each block but the last, as in BlocksPair. It is empty if they are not known.
	blocks string
}

// The text of a header is these bytes in base64 for URLs, without padding. Numbers are big-endian.
//
//	    1       1   1       4          4       4 × (k+m)     4
//	+---------+---+---+------------+--------+------------+------+
//	| version | k | m | 1st volume | length | sums       | seal |
//	+---------+---+---+------------+--------+------------+------+
//
// The seal is the CRC32-C of the key's 8 bytes and the bytes before the seal. A read does not verify a needle's pairs, so the header needs its own checksum.
const headerVersion, sumsAt = 1, 11

func seal(key blob.Key, b []byte) uint32 {
	return crc32.Update(crc32.Checksum(binary.BigEndian.AppendUint64(nil, uint64(key)), castagnoli), castagnoli, b)
}

// Text returns the value of the pair for the stripe's key.
func (h *Header) Text(key blob.Key) string {
	b := append(make([]byte, 0, sumsAt+4*erasure.MaxShards+4), headerVersion, byte(h.Data), byte(h.Parity))
	b = binary.BigEndian.AppendUint32(b, uint32(h.First))
	b = binary.BigEndian.AppendUint32(b, uint32(h.Bytes))
	for _, sum := range h.Sums[:h.Shards()] {
		b = binary.BigEndian.AppendUint32(b, sum)
	}
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, seal(key, b)))
}

// ParseHeader reads what Text has written for a key. The error is ErrHeader.
func ParseHeader(text string, key blob.Key) (Header, error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) < sumsAt || b[0] != headerVersion {
		return Header{}, fmt.Errorf("%w: %.40q", ErrHeader, text)
	}
	h := Header{Layout: Layout{Scheme: erasure.Scheme{Data: int(b[1]), Parity: int(b[2])},
		First: blob.VolumeID(binary.BigEndian.Uint32(b[3:])), Bytes: int(binary.BigEndian.Uint32(b[7:]))}}
	if err := h.Check(); err != nil {
		return Header{}, fmt.Errorf("%w: %w", ErrHeader, err)
	}
	end := sumsAt + 4*h.Shards()
	if len(b) != end+4 || binary.BigEndian.Uint32(b[end:]) != seal(key, b[:end]) {
		return Header{}, fmt.Errorf("%w: it is damaged, or belongs to another key", ErrHeader)
	}
	for i := range h.Shards() {
		h.Sums[i] = binary.BigEndian.Uint32(b[sumsAt+4*i:])
	}
	return h, nil
}
