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

// Unlisted sums up what takes space in a bucket, and is in no listing of objects.
type Unlisted struct {
	OldVersions store.Usage // without delete markers
	Uploads     store.Usage // the open uploads, with the bytes of their parts
	Rows        int64       // that were read
	More        bool        // the count has stopped before the end
}

// Unlisted counts the old versions and the open uploads of the keys with a prefix. It reads about limit rows for each of the two.
func (q Quotas) Unlisted(ctx context.Context, in *Bucket, prefix string, limit int64) (sum Unlisted, err error) {
	each := func(set store.Set, prefix string, visit func(*store.Row)) error {
		opts := store.PageOptions{Prefix: prefix, Limit: countedAtOnce}
		for more := true; more; {
			if sum.Rows >= limit {
				sum.More = true
				break
			}
			page, err := q.b.rows.Rows(ctx, in.Name, set, opts)
			if err != nil {
				return err
			}
			for i := range page.Rows {
				visit(&page.Rows[i])
			}
			sum.Rows, opts.From, more = sum.Rows+int64(len(page.Rows)), page.Next, page.More
		}
		return nil
	}
	// The row of an upload has a size only while the bucket has a quota, so its parts are read.
	var failed error
	err = each(store.Uploads, prefix, func(upload *store.Row) {
		if sum.Uploads.Objects++; failed == nil {
			failed = each(store.Parts, upload.ID, func(part *store.Row) { sum.Uploads.Bytes += SizeOf(part.Head) })
		}
	})
	if err = errors.Join(err, failed); err != nil || in.Versioning == Unversioned {
		return sum, err
	}
	limit += sum.Rows
	err = each(store.History, prefix, func(version *store.Row) {
		if !IsMarker(version.Head) {
			sum.OldVersions.Objects++
			sum.OldVersions.Bytes += SizeOf(version.Head)
		}
	})
	return sum, err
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
