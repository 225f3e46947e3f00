package objects

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"

	"weed/filer/codec"
)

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
	return c.openParts(ctx, bucket, o, start, length)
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
