package objects

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"weed/filer/codec"
	"weed/filer/store"
	"weed/internal/bucket/sse"
)

// partsAtOnce is how many parts of an object a reader knows the chunks of.
const partsAtOnce = 64

// Head returns an object. Errors: ErrNoBucket, ErrNoKey.
func (b *Buckets) Head(ctx context.Context, bucket, key string) (*Object, error) {
	return b.Versions().Head(ctx, bucket, key, "")
}

// Get opens an object. choose says which bytes are wanted, or ends it with an error; it is called again when the object
// was replaced before they were found. The reader never ends early without an error. Errors: ErrNoBucket, ErrNoKey,
// ErrGone, and those of Object.Unlock.
func (b *Buckets) Get(ctx context.Context, bucket, key string, choose func(*Object) (start, length int64, err error)) (*Object, io.ReadCloser, error) {
	return b.Versions().Get(ctx, bucket, key, "", choose)
}

// Chunks returns where the bytes of an object are that Head has returned; nil if it was uploaded in parts. They may be encrypted.
func (o *Object) Chunks() []codec.Chunk { return o.content.chunks }

// PartAt returns which bytes of an object its n-th part has, from 1 on. ok is false if it has no such part. An object that
// came as a whole is one part.
func (o *Object) PartAt(n int) (start, length int64, ok bool) {
	if o.content.upload == "" {
		return 0, o.Size, n == 1
	}
	for i, p := range o.content.parts {
		if i+1 == n {
			return start, p.size, true
		}
		start += p.size
	}
	return 0, 0, false
}

// PartsOf returns up to limit parts that an object was made of, from the one behind the first after of them on. Their
// numbers are their places in the object. o is one that Head or Get has returned.
func (b *Buckets) PartsOf(ctx context.Context, bucket string, o *Object, after, limit int) (parts []Part, err error) {
	all := o.content.parts
	for i := max(after, 0); i < len(all) && len(parts) < limit; {
		page, more, err := b.Parts(ctx, bucket, o.content.upload, all[i].number-1, limit)
		if err == nil {
			err = o.RevealParts(page)
		}
		if err != nil {
			return nil, err
		}
		for _, p := range page {
			if i < len(all) && p.Number == all[i].number && len(parts) < limit {
				i++
				p.Number = i
				parts = append(parts, p)
			}
		}
		if !more && i < len(all) && len(parts) < limit {
			return nil, fmt.Errorf("part %d: %w", i+1, ErrGone)
		}
	}
	return parts, nil
}

// open reads bytes of a content as it is stored.
func (c *contents) open(ctx context.Context, bucket string, o *Object, start, length int64) (io.ReadCloser, error) {
	if o.content.upload == "" {
		return c.blobs.Open(ctx, o.content.chunks, start, length)
	}
	r := &partsReader{ctx: ctx, from: c, bucket: bucket, upload: o.content.upload, parts: o.content.parts, skip: start, left: length}
	if o.veil != nil {
		r.parts = slices.Clone(r.parts)
		for i := range r.parts {
			r.parts[i].size = sse.StoredSize(r.parts[i].size)
		}
	}
	for len(r.parts) > 0 && r.skip >= r.parts[0].size {
		r.skip -= r.parts[0].size
		r.parts = r.parts[1:]
	}
	return r, r.next()
}

// partsReader reads the parts of an object one after the other. It looks their chunks up as it comes to them.
type partsReader struct {
	ctx    context.Context
	from   *contents
	bucket string
	upload string
	parts  []partSize    // that were not opened yet
	skip   int64         // bytes of the first of them
	left   int64         // bytes that are wanted of them
	now    io.ReadCloser // of those before, nil if there are none
}

// partID is the ID of a part's row.
func partID(number int) string { return string(binary.BigEndian.AppendUint16(nil, uint16(number))) }

// PartNumber returns the number of the part whose row has an ID.
func PartNumber(id string) int {
	if len(id) != 2 {
		return 0
	}
	return int(binary.BigEndian.Uint16([]byte(id)))
}

// next opens the next parts.
func (r *partsReader) next() error {
	if r.left == 0 {
		return nil
	}
	n := 0
	for need := r.skip + r.left; need > 0 && n < min(len(r.parts), partsAtOnce); n++ { // most ranges lie in one part
		need -= r.parts[n].size
	}
	chunks, size, err := r.chunks(r.parts[:n])
	if err != nil {
		return err
	}
	length := min(r.left, size-r.skip)
	if r.now, err = r.from.blobs.Open(r.ctx, chunks, r.skip, length); err != nil {
		return err
	}
	r.parts, r.skip, r.left = r.parts[n:], 0, r.left-length
	return nil
}

// chunks returns those of some parts, and the bytes that they have.
func (r *partsReader) chunks(parts []partSize) (chunks []codec.Chunk, size int64, err error) {
	opts := store.PageOptions{Prefix: r.upload, From: store.Name{Key: r.upload, ID: partID(parts[0].number)}, Limit: len(parts), Bodies: true}
	for more := true; more && len(parts) > 0; {
		page, err := r.from.rows.Rows(r.ctx, r.bucket, store.Parts, opts)
		if err != nil {
			return nil, 0, err
		}
		opts.From, opts.Limit, more = page.Next, partsAtOnce, page.More // unused parts may lie between
		for i := range page.Rows {
			row := &page.Rows[i]
			if len(parts) == 0 || row.Key != r.upload || PartNumber(row.ID) != parts[0].number {
				continue // it is not part of the object
			}
			part, err := objectOf(row)
			if err != nil {
				return nil, 0, err
			}
			chunks, size, parts = append(chunks, part.content.chunks...), size+part.StoredSize(), parts[1:]
		}
	}
	if len(parts) > 0 {
		return nil, 0, fmt.Errorf("part %d: %w", parts[0].number, ErrGone)
	}
	return chunks, size, nil
}

// Read implements io.Reader.
func (r *partsReader) Read(p []byte) (int, error) {
	for {
		if r.now == nil {
			return 0, io.EOF
		}
		n, err := r.now.Read(p)
		if err != io.EOF || n > 0 {
			if err == io.EOF {
				err = nil
			}
			return n, err
		}
		if err := errors.Join(r.Close(), r.next()); err != nil {
			return 0, err
		}
	}
}

// WriteTo implements io.WriterTo.
func (r *partsReader) WriteTo(w io.Writer) (sent int64, err error) {
	for r.now != nil && err == nil {
		var n int64
		n, err = io.Copy(w, r.now)
		if sent += n; err == nil {
			err = errors.Join(r.Close(), r.next())
		}
	}
	return sent, err
}

// Close implements io.Closer.
func (r *partsReader) Close() error {
	if r.now == nil {
		return nil
	}
	err := r.now.Close()
	r.now = nil
	return err
}
