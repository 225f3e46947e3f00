package blobapi

import "weed/internal/http/upload"

// MaxCompressBytes is the length up to which content is compressed. A request for a range of compressed content must decompress
// everything before the range, so larger content is stored as it is.
const MaxCompressBytes = 256 << 10

// compress replaces the content with its gzip form if its type is compressible and compression saves at least a tenth. That form needs no
// reservation of memory: it is shorter than the body, which has one.
func (w *writer) compress() {
	n := &w.needle
	if len(n.Data) > MaxCompressBytes || !upload.Compressible(n.Mime, upload.Ext(n.Name)) {
		return
	}
	var ok bool
	if w.gzip, ok = upload.Gzip(w.gzip[:0], n.Data); ok {
		n.Data, n.Gzipped = w.gzip, true
	}
}
