package chunks

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"weed/client"
	"weed/filer/codec"
	"weed/filer/internal/buffers"
	"weed/internal/http/upload"
)

// An append may merge the small chunks of a file, which are then deleted. Filers on Redis or Cassandra do not know each other's reads, so
// a running read can lose such a chunk. It then takes the same bytes from the current file. The checksum of the lost chunk proves that
// they are the same, and not those of a file that has replaced it.

// MergedBelowBytes is the size from which a chunk is never merged.
const MergedBelowBytes = 1 << 20

// IsMergeable reports whether a chunk is a small, whole blob.
func IsMergeable(c *codec.Chunk) bool {
	return c.IsBlob() && !c.IsFragment() && c.Size < MergedBelowBytes
}

// Current returns the chunks that a file has now.
type Current func(context.Context) ([]codec.Chunk, error)

// openNow opens the first of the remaining pieces.
func (r *Reader) openNow() (source, error) {
	p := r.pieces[0]
	from, err := r.owner.openPiece(r.ctx, p)
	if r.current == nil || !errors.Is(err, client.ErrNotFound) || !IsMergeable(p.chunk) {
		return from, err
	}
	pool := r.owner.computing
	buf, busy := pool.Get(r.ctx, int(buffers.PowerOfTwo(p.chunk.Size)))
	if busy != nil {
		return nil, busy
	}
	data := buf[:p.chunk.Size]
	failed := r.readCurrent(data, p.chunkAt)
	if errors.Is(failed, client.ErrNotFound) { // the new chunk may have been merged just now, too
		failed = r.readCurrent(data, p.chunkAt)
	}
	if failed != nil || !hasETag(data, p.chunk.ETag) {
		pool.Put(buf)
		return nil, err
	}
	return newComputed(pool, buf, data[p.offset:p.offset+p.length]), nil
}

// readCurrent fills data from the file as it is now.
func (r *Reader) readCurrent(data []byte, offset int64) error {
	list, err := r.current(r.ctx)
	if err != nil {
		return err
	}
	body, err := r.owner.OpenReader(r.ctx, list, offset, int64(len(data)))
	if err != nil {
		return err
	}
	defer body.Close()
	_, err = io.ReadFull(body, data)
	return err
}

// hasETag reports whether a blob with this content has an ETag. That is the checksum of the stored bytes, which may be compressed.
func hasETag(content []byte, etag string) bool {
	matches := func(stored []byte) bool {
		return fmt.Sprintf("%08x", crc32.Checksum(stored, crc32.MakeTable(crc32.Castagnoli))) == etag
	}
	if matches(content) {
		return true
	}
	compressed, ok := upload.Gzip(nil, content)
	return ok && matches(compressed)
}
