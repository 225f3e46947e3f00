package buckets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"weed/client"
	"weed/filer/codec"
	"weed/filer/internal/buffers"
	"weed/filer/internal/chunks"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/blob"
)

// bucketBlobs keeps the bytes of objects, in the same way as those of files.
type bucketBlobs struct{ shelf *Service }

// Upload implements objects.Blobs. The chunks go where the rule for the object's path sends those of files. Without one all
// buckets share volumes: each collection has volumes of its own, and a store with many buckets would run out of slots.
func (b bucketBlobs) Upload(ctx context.Context, bucket, key string, r io.Reader, size int64) (*objects.Upload, error) {
	in, err := b.shelf.Chunks.Write(ctx, r, size, b.placeOf(bucket, key), b.shelf.ChunkBytes, chunks.DefaultMime)
	if errors.Is(err, buffers.ErrBusy) {
		err = fmt.Errorf("%w: %w", objects.ErrBusy, err)
	}
	if err != nil {
		return nil, err
	}
	return &objects.Upload{Chunks: in.Chunks, MD5: in.MD5, Size: in.Size, Uses: in.Uses(), Settle: in.Settle}, nil
}

// Open implements objects.Blobs.
func (b bucketBlobs) Open(ctx context.Context, chunks []codec.Chunk, start, length int64) (io.ReadCloser, error) {
	body, err := b.shelf.Chunks.Open(ctx, "", chunks, start, length)
	if errors.Is(err, client.ErrNotFound) {
		err = fmt.Errorf("%w: %w", objects.ErrGone, err)
	}
	return body, err
}

// Collect implements objects.Blobs.
func (b bucketBlobs) Collect(detached bool) {
	if detached {
		b.shelf.Chunks.SweepSoon()
	}
	b.shelf.Chunks.Collect()
}

// Show implements objects.Blobs. Where a file has that name, buckets are served all the same.
func (b bucketBlobs) Show(ctx context.Context) error {
	if err := b.shelf.Files.EnsureDir(ctx, BucketsDir); !errors.Is(err, store.ErrNotDirectory) {
		return err
	}
	return nil
}

// placeOf returns where the content of an object goes. A small one may lie in its record: writing it then takes one sync and no
// volume server. That is for objects that have one copy anyway, unless a collection says which volumes they belong to.
func (b bucketBlobs) placeOf(bucket, key string) chunks.Placement {
	rule, defaults := b.shelf.Rules.Current().Of(BucketsDir+store.Path("/"+bucket+"/"+key)), &b.shelf.Rules.Defaults
	at := chunks.Placement{Collection: cmp.Or(rule.Collection, defaults.Collection), Replication: cmp.Or(rule.Replication, defaults.Replication), Bucket: true}
	if replication := cmp.Or(at.Replication, defaults.MastersReplication); replication != "" && at.Collection == "" {
		p, err := blob.ParsePlacement(replication)
		s, ok := b.shelf.Store.(store.ContentStore)
		at.Inline = err == nil && p.Copies() == 1 && ok && s.TakesContents()
	}
	return at
}
