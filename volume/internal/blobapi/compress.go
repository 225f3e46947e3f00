package blobapi

import (
	"context"

	"weed/internal/http/upload"
)

const (
	// MaxPooledGzip bounds the compression buffers that are kept for reuse. Content up to this size is compressed without a
	// reservation: its compressed form is shorter than its body, which has a reservation.
	MaxPooledGzip = 256 << 10
	// MaxCompressBytes is the length up to which content is compressed at all. A request for a range of compressed content must
	// decompress everything before the range.
	MaxCompressBytes = 32 << 20
	// DeflatingBytes bounds the content whose compressed form waits to be written.
	DeflatingBytes = 2 * MaxCompressBytes
)

// compress replaces the content with its gzip form if its type is compressible and compression saves at least a tenth.
func (s *Handler) compress(w *writer) {
	n := &w.needle
	if len(n.Data) > MaxCompressBytes || !upload.Compressible(n.Mime, upload.Ext(n.Name)) {
		return
	}
	if len(n.Data) > MaxPooledGzip {
		// A request that holds a reservation only waits for the disk, so this wait ends.
		if s.cfg.Deflating.Acquire(context.Background(), int64(len(n.Data))) != nil {
			return // only a reservation above the limit fails
		}
		w.reserved = int64(len(n.Data))
	}
	var ok bool
	if w.gzip, ok = upload.Gzip(w.gzip[:0], n.Data); ok {
		n.Data, n.Gzipped = w.gzip, true
	}
}

// dropGzip releases the buffer and the reservation of compress.
func (s *Handler) dropGzip(w *writer) {
	if cap(w.gzip) > MaxPooledGzip {
		w.gzip = nil
	}
	s.releaseDeflating(w)
}

func (s *Handler) releaseDeflating(w *writer) {
	if w.reserved > 0 {
		s.cfg.Deflating.Release(w.reserved)
		w.reserved = 0
	}
}
