package objects

import (
	"encoding/binary"
	"slices"

	"weed/filer/codec"
	"weed/internal/blob"
	"weed/internal/bucket/sse"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
)

// A row stores a stripe as one item. In memory a stripe is k+m chunks, so that whatever holds, drops or verifies chunks also covers the parity.

// inChunks returns the content that some chunks hold.
func inChunks(chunks []codec.Chunk, streams []sse.Stream) content {
	return content{chunks: chunks, streams: streams, striped: hasFragments(chunks)}
}

func hasFragments(chunks []codec.Chunk) bool {
	return slices.ContainsFunc(chunks, func(c codec.Chunk) bool { return c.IsFragment() })
}

// countItems counts the stripes and the ordinary chunks.
func countItems(chunks []codec.Chunk) (n int) {
	for i := range chunks {
		if chunks[i].Fragment.Position == 0 {
			n++
		}
	}
	return n
}

// appendItems writes whole stripes and whole blobs. An item begins with k, which is 0 for a blob.
func appendItems(b []byte, chunks []codec.Chunk) []byte {
	b = binary.AppendUvarint(b, uint64(countItems(chunks)))
	for i := range chunks {
		c := &chunks[i]
		if c.Fragment.Position > 0 {
			continue
		}
		b = binary.AppendUvarint(append(b, c.Fragment.Data), uint64(c.FID.Volume))
		b = binary.BigEndian.AppendUint32(binary.AppendUvarint(b, uint64(c.FID.Key)), uint32(c.FID.Cookie))
		if c.IsFragment() {
			b = append(binary.AppendUvarint(b, uint64(c.Fragment.StripeBytes)), c.Fragment.Parity)
		} else {
			b = codec.AppendText(binary.AppendVarint(binary.AppendUvarint(b, uint64(c.Size)), c.Mtime), c.ETag)
		}
	}
	return b
}

// maxFragments bounds the memory of one decoded row, because ten bytes may stand for 32 chunks. The largest upload, 5 GiB in the shortest
// pieces and with as much parity as data, has 81,920 fragments.
const maxFragments = 1 << 20

// decodeItems reads what appendItems has written.
func decodeItems(d *codec.Decoder) (chunks []codec.Chunk) {
	for n := d.Count(codec.MinChunkBytes); n > 0 && !d.Bad(); n-- {
		data, fid := d.Byte(), blob.FileID{Volume: blob.VolumeID(d.Uint32()), Key: blob.Key(d.Uvarint())}
		cookie := d.Take(4)
		if cookie == nil || fid.Volume == 0 {
			d.Fail()
			break
		}
		fid.Cookie = blob.Cookie(binary.BigEndian.Uint32(cookie))
		if data == 0 {
			chunks = append(chunks, codec.Chunk{FID: fid, Size: d.Size(), Mtime: d.Varint(), ETag: d.Text()})
			continue
		}
		l := stripe.Layout{First: fid.Volume, Bytes: int(d.Uint32()), Scheme: erasure.Scheme{Data: int(data), Parity: int(d.Byte())}}
		if l.Check() != nil || len(chunks)+l.Shards() > maxFragments {
			d.Fail()
			break
		}
		chunks = codec.AppendStripe(slices.Grow(chunks, l.Shards()), l, fid.Key, fid.Cookie)
	}
	if !hasFragments(chunks) {
		d.Fail()
	}
	return chunks
}

// portable returns a version or a part for a receiver that stores the content anew. A gap stands for its stripes, so the receiver
// needs neither their format nor a release that knows them.
func (o *Object) portable() *Object {
	if !o.content.striped {
		return o
	}
	plain := *o
	plain.content.striped = false
	if o.content.upload == "" {
		plain.content.chunks = []codec.Chunk{{Size: o.StoredSize()}}
	}
	return &plain
}

// MayHaveStripes is false for most values in which ChunksIn would find no fragment, and decodes nothing. A head with stripes has a field for that.
func MayHaveStripes(value []byte) bool {
	return len(value) >= 2 && (value[0] != headLayout || value[1]&flagFields != 0)
}
