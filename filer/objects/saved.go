package objects

import (
	"encoding/binary"

	"weed/filer/codec"
	"weed/internal/blob"
)

// A ChunkReader finds the blobs of many heads and bodies. Each backup reads every row, so the usual head costs no allocation.
type ChunkReader struct{ chunks []codec.Chunk }

// Blobs returns the chunks of a head or a body, which are valid until the next call, and may lack all but FID and Fragment.
// It returns nil for a value that it can't read.
func (r *ChunkReader) Blobs(value []byte) []codec.Chunk {
	if len(value) < 2 || value[0] == contentLayout && value[1] == contentBytes {
		return nil
	}
	if value[0] == headLayout {
		switch d := skipToContent(value); d.Byte() {
		case contentInBody, contentBytes:
			if !d.Bad() {
				return nil
			}
		case contentChunks:
			if r.readFIDs(&d); d.Done() {
				return r.chunks
			}
		}
	}
	chunks, _ := ChunksIn(value)
	return chunks
}

// UploadIn returns the upload whose parts have the content of a body, or "".
func UploadIn(value []byte) string {
	if len(value) == 0 || value[0] != contentLayout {
		return ""
	}
	c, _ := decodeContent(value)
	return c.upload
}

// skipToContent passes what decodeObject reads before the content. The decoder is bad for an encrypted head, and for one with fields.
func skipToContent(head []byte) codec.Decoder {
	d := *codec.NewSharing(head[2:])
	if head[1]&(flagEncrypted|flagFields) != 0 || head[1] > flagsKnown {
		d.Fail()
	}
	skip(&d, 2, 6) // the time and the size; the ETag up to the mode of the lock
	skip(&d, 1, 0) // the end of the lock
	if head[1]&flagLineage != 0 {
		skip(&d, 4, 0)
	}
	for range d.Count(3) { // checksums
		d.Byte()
		skip(&d, 0, 2)
	}
	for range 3 { // headers, metadata and tags
		skip(&d, 0, 2*d.Count(2))
	}
	if head[1]&flagACL != 0 {
		skip(&d, 0, 1)
	}
	skip(&d, 1, 0) // the number of parts
	return d
}

func skip(d *codec.Decoder, numbers, texts int) {
	for range numbers {
		d.Uvarint()
	}
	for range texts {
		d.Take(d.Count(1))
	}
}

func (r *ChunkReader) readFIDs(d *codec.Decoder) {
	r.chunks = r.chunks[:0]
	for range d.Count(codec.MinChunkBytes) {
		fid := blob.FileID{Volume: blob.VolumeID(d.Uint32()), Key: blob.Key(d.Uvarint())}
		if cookie := d.Take(4); cookie != nil {
			fid.Cookie = blob.Cookie(binary.BigEndian.Uint32(cookie))
		}
		skip(d, 2, 1) // the size and the time; the ETag
		r.chunks = append(r.chunks, codec.Chunk{FID: fid})
	}
}
