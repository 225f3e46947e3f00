// Package stripe cuts a part of an object into k pieces, adds m of parity, and computes the fragments that are missing. It knows neither HTTP
// nor disks. No function returns computed bytes that it has not compared with the checksum from the time of the write.
//
// docs/design/stripes.md says how the cluster uses it.
package stripe

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"weed/internal/blob"
	"weed/internal/erasure"
)

const (
	// MaxBytes bounds the data of a stripe.
	MaxBytes = 16 << 20
	// MinPieceBytes is the shortest piece that is worth a blob and a seek of its own.
	MinPieceBytes = 128 << 10
)

// ErrTooFew says that fewer than k fragments of a stripe are intact. The others may come back.
var ErrTooFew = errors.New("too few fragments can be read")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Layout says how a stripe is cut, and in which set it is stored.
type Layout struct {
	erasure.Scheme
	First blob.VolumeID // the column of position 0
	Bytes int           // of the data
}

// Check returns an error unless the numbers are possible.
func (l Layout) Check() error {
	if err := l.Scheme.Check(); err != nil {
		return err
	}
	if l.First == 0 || l.Volume(l.Shards()-1) < l.First || l.Bytes <= 0 || l.Bytes > MaxBytes || l.FragmentBytes(l.Data-1) <= 0 {
		return fmt.Errorf("no stripe of %s from volume %d has %d bytes", l.Scheme, l.First, l.Bytes)
	}
	return nil
}

// Volume returns the column of a position.
func (l Layout) Volume(position int) blob.VolumeID { return l.First + blob.VolumeID(position) }

// PieceBytes returns the length of every fragment but the last piece of data.
func (l Layout) PieceBytes() int { return (l.Bytes + l.Data - 1) / l.Data }

// FragmentBytes returns the length of a fragment as it is stored.
func (l Layout) FragmentBytes(position int) int {
	if position == l.Data-1 {
		return l.Bytes - position*l.PieceBytes()
	}
	return l.PieceBytes()
}

// BufferBytes returns the length of a buffer for all fragments.
func (l Layout) BufferBytes() int { return l.Shards() * l.PieceBytes() }

// Split returns the place of each fragment in a buffer with the capacity BufferBytes. The data are the buffer's first bytes.
// Each fragment has the capacity PieceBytes.
func (l Layout) Split(buf []byte) [][]byte {
	fragments, n := make([][]byte, l.Shards()), l.PieceBytes()
	for i := range fragments {
		fragments[i] = buf[i*n : i*n+l.FragmentBytes(i) : (i+1)*n]
	}
	return fragments
}

// Encode computes the parity of fragments from Split. It only reads the data.
func (l Layout) Encode(fragments [][]byte) (Header, error) {
	codec, err := l.Codec()
	if err != nil {
		return Header{}, err
	}
	rows := make([][]byte, len(fragments))
	for i, f := range fragments {
		rows[i] = l.padded(f)
	}
	// The checksums follow the parity in steps, while the bytes are in the processor's cache.
	const stepBytes = BlockBytes / 2
	h, step, blocks := Header{Layout: l}, make([][]byte, len(rows)), make([]byte, 0, l.blocksBytes())
	for from := 0; from < l.PieceBytes(); from += stepBytes {
		to := min(from+stepBytes, l.PieceBytes())
		for i := range rows {
			step[i] = rows[i][from:to]
		}
		if err := codec.Encode(step); err != nil {
			return Header{}, err
		}
		for i, f := range fragments {
			h.Sums[i] = crc32.Update(h.Sums[i], castagnoli, f[min(from, len(f)):min(to, len(f))])
			if to%BlockBytes == 0 && to <= l.lastBlock() {
				blocks = binary.BigEndian.AppendUint32(blocks, h.Sums[i])
			}
		}
	}
	h.blocks = string(blocks)
	return h, nil
}

// padded fills a fragment's capacity with zeros, up to PieceBytes.
func (l Layout) padded(fragment []byte) []byte {
	return append(fragment, make([]byte, l.PieceBytes()-len(fragment))...)
}

// Intact reports whether data is the fragment of a position.
func (h *Header) Intact(position int, data []byte) bool {
	return len(data) == h.FragmentBytes(position) && crc32.Checksum(data, castagnoli) == h.Sums[position]
}

// Compute fills in the fragment of a position, from k others that the caller has found Intact. A missing fragment has the length 0.
// The capacity of each fragment is used up to PieceBytes. Errors: ErrTooFew, erasure.ErrDamaged.
func (h *Header) Compute(fragments [][]byte, position int) error {
	codec, err := h.Codec()
	if err != nil {
		return err
	}
	rows, have := make([][]byte, len(fragments)), 0
	for i, f := range fragments {
		if rows[i] = f[:0]; len(f) > 0 && i != position {
			rows[i] = h.padded(f)
			have++
		}
	}
	if have < h.Data {
		return fmt.Errorf("%w: %d of %s", ErrTooFew, have, h.Scheme)
	}
	wanted := make([]bool, len(rows))
	for i := range wanted { // the codec computes parity only from complete data
		wanted[i] = i == position || position >= h.Data && i < h.Data
	}
	if err := codec.ReconstructSome(rows, wanted); err != nil {
		return err
	}
	computed := rows[position][:h.FragmentBytes(position)]
	if !h.Intact(position, computed) {
		fragments[position] = computed[:0]
		return fmt.Errorf("the computed fragment of volume %d is %w", h.Volume(position), erasure.ErrDamaged)
	}
	fragments[position] = computed
	return nil
}
