package objects

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"

	"weed/filer/codec"
	"weed/filer/store"
	"weed/internal/bucket/sse"
)

// A read needs about 100 bytes of memory for each of its chunks.
const (
	// freeChunks of each read are not counted, so ranges and objects of a few GiB are never refused.
	freeChunks = 1 << 10
	// maxListedChunks bounds the other chunks of all reads.
	maxListedChunks = 1 << 20
	// maxCountedChunks is the most that one read counts. So an object of any size can be read, and leaves memory for other reads.
	maxCountedChunks = maxListedChunks / 2
)

// openParts looks up all chunks of a range before it reads the first one. The rows of the parts go away when the object is replaced or
// deleted, and only the chunks that Blobs.Open has got are kept for the read.
func (c *contents) openParts(ctx context.Context, bucket string, o *Object, start, length int64) (io.ReadCloser, error) {
	parts, skip := o.partsIn(start, length)
	r := &partsReader{listed: &c.listedChunks}
	chunks, err := c.chunksOf(ctx, bucket, o.content.upload, parts, r.reserve)
	if err == nil {
		r.ReadCloser, err = c.blobs.Open(ctx, chunks, skip, length)
	}
	if err != nil {
		r.release()
		return nil, err
	}
	return r, nil
}

// partsIn returns the parts that hold a range of the stored content, and where the range begins in the first of them.
func (o *Object) partsIn(start, length int64) (parts []partSize, skip int64) {
	if length == 0 {
		return nil, 0
	}
	stored := func(p partSize) int64 {
		if o.veil != nil {
			return sse.StoredSize(p.size)
		}
		return p.size
	}
	for parts, skip = o.content.parts, start; len(parts) > 0 && skip >= stored(parts[0]); parts = parts[1:] {
		skip -= stored(parts[0])
	}
	n := 0
	for need := skip + length; need > 0 && n < len(parts); n++ {
		need -= stored(parts[n])
	}
	return parts[:n], skip
}

// chunksOf returns the chunks of some parts. It calls reserve with their number as the list grows.
func (c *contents) chunksOf(ctx context.Context, bucket, upload string, parts []partSize, reserve func(int) error) (chunks []codec.Chunk, _ error) {
	for len(parts) > 0 {
		first, last := parts[0].number, parts[len(parts)-1].number // unused parts may lie between
		page, err := c.rows.Rows(ctx, bucket, store.Parts, store.PageOptions{Prefix: upload, From: store.Name{Key: upload, ID: partID(first)},
			Limit: min(last-first+1, scannedAtOnce), Bodies: true})
		if err != nil {
			return nil, err
		}
		for i := range page.Rows {
			row := &page.Rows[i]
			if len(parts) == 0 || row.Key != upload || PartNumber(row.ID) != parts[0].number {
				continue // it is not part of the object
			}
			part, err := objectOf(row)
			if err == nil {
				err = reserve(len(chunks) + len(part.content.chunks))
			}
			if err != nil {
				return nil, err
			}
			chunks, parts = append(chunks, part.content.chunks...), parts[1:]
		}
		if len(parts) > 0 && parts[0].number == first {
			return nil, fmt.Errorf("part %d: %w", first, ErrGone)
		}
	}
	return chunks, nil
}

// A partsReader has a share of maxListedChunks until it is closed.
type partsReader struct {
	io.ReadCloser
	listed  *atomic.Int64 // of all reads
	counted int64
}

// reserve does not wait, because a download may keep its share for hours.
func (r *partsReader) reserve(chunks int) error {
	more := int64(min(chunks-freeChunks, maxCountedChunks)) - r.counted
	if more <= 0 {
		return nil
	}
	if r.counted += more; r.listed.Add(more) > maxListedChunks {
		return ErrBusy
	}
	return nil
}

func (r *partsReader) release() {
	r.listed.Add(-r.counted)
	r.counted = 0
}

// WriteTo implements io.WriterTo, so that the chunks may bypass the memory of this process.
func (r *partsReader) WriteTo(w io.Writer) (int64, error) { return io.Copy(w, r.ReadCloser) }

// Close implements io.Closer.
func (r *partsReader) Close() error {
	r.release()
	return r.ReadCloser.Close()
}
