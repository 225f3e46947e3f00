package stripe

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"

	"weed/internal/blob"
)

// BlocksPair is the name of the pair with the checksums of a stripe's blocks. With them, a range is verified without the rest of its
// fragment. Stripes of 0.7.0 lack the pair, and that release refuses another version of Pair.
const BlocksPair = "Blocks"

// BlockBytes is the length of each block of a fragment but the last.
const BlockBytes = 64 << 10

// A Window is whole blocks of a stripe, at the same offsets in each fragment.
type Window struct{ From, To int }

// lastBlock returns the offset of the last block. It is within the shortest fragment, so no window of any fragment is empty.
func (l Layout) lastBlock() int { return (l.FragmentBytes(l.Data-1) - 1) / BlockBytes * BlockBytes }

func (l Layout) blocksBytes() int { return 4 * l.Shards() * (l.lastBlock() / BlockBytes) }

// Whole returns the window with all blocks.
func (l Layout) Whole() Window { return Window{0, l.PieceBytes()} }

// Around returns the smallest window with a range of a fragment.
func (l Layout) Around(offset, length int) Window {
	w := Window{min(offset/BlockBytes*BlockBytes, l.lastBlock()), (offset + length + BlockBytes - 1) / BlockBytes * BlockBytes}
	if w.To > l.lastBlock() {
		w.To = l.PieceBytes()
	}
	return w
}

// StoredBytes returns how much of a window the fragment of a position has.
func (l Layout) StoredBytes(position int, w Window) int {
	return min(w.To, l.FragmentBytes(position)) - w.From
}

// Verifies reports whether the header has the checksums for a window.
func (h *Header) Verifies(w Window) bool { return h.blocks != "" || w == h.Whole() }

// SumBefore returns the CRC32-C of a fragment's bytes before the beginning or the end of a window that the header Verifies.
func (h *Header) SumBefore(position, offset int) uint32 {
	switch {
	case offset == 0:
		return 0
	case offset > h.lastBlock():
		return h.Sums[position]
	}
	return binary.BigEndian.Uint32([]byte(h.blocks[4*((offset/BlockBytes-1)*h.Shards()+position):][:4]))
}

// sealOf ties the checksums of blocks to a key and a header.
func (h *Header) sealOf(key blob.Key, blocks []byte) uint32 {
	return seal(key, append([]byte(h.Text(key)), blocks...))
}

// BlocksText returns the value of BlocksPair, or "" if the header has no checksums of blocks.
func (h *Header) BlocksText(key blob.Key) string {
	if h.blocks == "" {
		return ""
	}
	b := []byte(h.blocks)
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, h.sealOf(key, b)))
}

// Texts are the values of a fragment's pairs.
type Texts struct{ Stripe, Blocks string }

// TextsIn returns the texts among the pairs of a needle. They are empty if the pairs are damaged.
func TextsIn(pairs []byte) (t Texts) {
	_ = json.Unmarshal(pairs, &t) // Parse refuses an empty text
	return t
}

// Parse is ParseHeader with the checksums of the blocks. If those are missing or damaged, the header verifies only whole fragments.
func (t Texts) Parse(key blob.Key) (Header, error) {
	h, err := ParseHeader(t.Stripe, key)
	if err != nil {
		return h, err
	}
	b, _ := base64.RawURLEncoding.DecodeString(t.Blocks) // the length and the seal decide
	if end := h.blocksBytes(); len(b) == end+4 && binary.BigEndian.Uint32(b[end:]) == h.sealOf(key, b[:end]) {
		h.blocks = string(b[:end])
	}
	return h, nil
}
