package objects

import "weed/filer/codec"

// A ChunkReader finds the blobs of many heads and bodies. It skips what ChunksIn would allocate or check besides, because each backup
// reads every row.
type ChunkReader struct{ object Object }

// Blobs returns the chunks of a head or a body. It returns nil for a content in the row, and for a value that it can't read.
func (r *ChunkReader) Blobs(value []byte) []codec.Chunk { return r.content(value).chunks }

// Upload returns the upload whose parts have the content of a head or a body, or "".
func (r *ChunkReader) Upload(value []byte) string { return r.content(value).upload }

func (r *ChunkReader) content(value []byte) content {
	if len(value) > 0 && value[0] == contentLayout {
		return outsideRow(codec.NewSharing(value[1:]))
	}
	if len(value) == 0 || value[0] != headLayout {
		return content{}
	}
	r.object = Object{}
	d, err := r.object.decodeBrief(value)
	if err != nil {
		return content{}
	}
	for range 3 { // headers, metadata and tags
		for range 2 * d.Count(2) {
			d.Text()
		}
	}
	if value[1]&flagACL != 0 {
		d.Text()
	}
	d.Uint32() // the number of parts
	return outsideRow(d)
}

func outsideRow(d *codec.Decoder) (c content) {
	if kind := c.decodeKind(d); kind != contentInBody && kind != contentBytes {
		c.decode(kind, d)
	}
	if !d.Done() {
		return content{}
	}
	return c
}
