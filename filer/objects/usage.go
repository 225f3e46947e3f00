package objects

import (
	"context"
	"errors"
	"time"

	"weed/filer/codec"
	"weed/filer/store"
)

// countedAtOnce is the size of a page of a listing that counts.
const countedAtOnce = 1000

// Usage sums up the objects of a bucket.
type Usage struct {
	store.Usage
	Listed bool // the store keeps no count
	More   bool // the listing has stopped before the end
}

// Usage returns the count of the store. Without one it lists about limit objects at most.
func (b *Buckets) Usage(ctx context.Context, bucket string, limit int64) (sum Usage, err error) {
	if counter := b.catalog.can.Counter; counter != nil {
		if sum.Usage, err = counter.Usage(ctx, bucket); !errors.Is(err, store.ErrNotCounted) {
			return sum, err
		}
	}
	opts := store.PageOptions{Limit: countedAtOnce}
	for sum.Listed, sum.More = true, true; sum.More && sum.Objects < limit; {
		page, err := b.rows.Rows(ctx, bucket, store.Objects, opts)
		if err != nil {
			return sum, err
		}
		for i := range page.Rows {
			sum.Objects++
			sum.Bytes += SizeOf(page.Rows[i].Head)
		}
		opts.From, sum.More = page.Next, page.More
	}
	return sum, nil
}

// CountChunks returns the number of blobs of an object that List has returned. Content that lies in the store itself is no blob.
func (b *Buckets) CountChunks(ctx context.Context, bucket string, o *Object) (n int, err error) {
	if o.Parts == 0 && (o.Size == 0 || len(o.content.chunks) > 0) {
		return len(codec.FIDs(o.content.chunks)), nil
	}
	if o, err = b.find(ctx, bucket, o.Key); o == nil { // a listing has no bodies
		return 0, err
	}
	err = b.Versions().EachChunks(ctx, bucket, o, func(chunks []codec.Chunk) error {
		n += len(codec.FIDs(chunks))
		return nil
	})
	return n, err
}

// PlainBucket returns the stored value of a private bucket without settings.
func PlainBucket(owner string, created time.Time) []byte {
	return (&Bucket{Owner: owner, Created: created}).encode()
}

// VersionedBucket is PlainBucket with versioning enabled.
func VersionedBucket(owner string, created time.Time) []byte {
	return (&Bucket{Owner: owner, Created: created, Versioning: Enabled}).encode()
}
