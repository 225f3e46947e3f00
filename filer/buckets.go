package filer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"weed/client"
	"weed/filer/codec"
	"weed/filer/objects"
	"weed/filer/store"
)

// Buckets returns the S3 buckets of the filer's store. They work while the filer runs. Errors: store.ErrNoBuckets.
func (f *Filer) Buckets() (*objects.Buckets, error) {
	rows, err := f.store.Buckets()
	if err != nil {
		return nil, err
	}
	return objects.New(rows, bucketBlobs{f}, f.now), nil
}

// abortIdleUploads gives up uploads in parts that were forgotten.
func (f *Filer) abortIdleUploads(ctx context.Context) {
	if f.cfg.UploadTime == 0 {
		return
	}
	b, err := f.Buckets()
	if errors.Is(err, store.ErrNoBuckets) {
		return
	}
	if err == nil {
		err = b.AbortIdle(ctx, f.now().Add(-f.cfg.UploadTime), func(bucket string, u *objects.OpenUpload) {
			f.log.Info("an upload to which no part came was aborted", "bucket", bucket, "key", u.Key, "upload", u.ID, "begun", u.Modified)
		})
	}
	if err != nil && ctx.Err() == nil {
		f.log.Warn("not all S3 buckets were searched for uploads that were forgotten", "error", err)
	}
}

// bucketBlobs keeps the bytes of objects, in the same way as those of files.
type bucketBlobs struct{ f *Filer }

// Upload implements objects.Blobs. The chunks go where the rule for the object's path sends those of files. Without one all
// buckets share volumes: each collection has volumes of its own, and a store with many buckets would run out of slots.
func (b bucketBlobs) Upload(ctx context.Context, bucket, key string, r io.Reader, size int64) (*objects.Upload, error) {
	f := b.f
	rule := f.rules.Load().of(store.BucketsDir + store.Path("/"+bucket+"/"+key))
	at := place{collection: cmp.Or(rule.Collection, f.cfg.Collection), replication: cmp.Or(rule.Replication, f.cfg.Replication), bucket: true}
	in, err := f.ingest(ctx, r, size, at, f.cfg.ChunkBytes, defaultMime)
	if errors.Is(err, errBusy) {
		err = fmt.Errorf("%w: %w", objects.ErrBusy, err)
	}
	if err != nil {
		return nil, err
	}
	uses := make([]store.Use, len(in.slots))
	for i, s := range in.slots {
		uses[i] = s.use()
	}
	return &objects.Upload{Chunks: in.chunks, MD5: in.md5, Size: in.size, Uses: uses, Settle: func(err error) {
		switch {
		case err == nil:
			f.claims.settle(in.slots...)
			return
		case errors.Is(err, store.ErrClaimLost):
			f.claims.giveUpAll(f.now())
		}
		f.claims.abandon(in.slots...)
	}}, nil
}

// Open implements objects.Blobs.
func (b bucketBlobs) Open(ctx context.Context, chunks []codec.Chunk, start, length int64) (io.ReadCloser, error) {
	if len(chunks) == 1 && chunks[0].Data != "" { // no blob to ask for, or to keep from being deleted
		b.f.metrics.getBytes.Add(uint64(length))
		return recorded{strings.NewReader(chunks[0].Data[start : start+length])}, nil
	}
	body, err := b.f.openBody(ctx, chunks, start, length)
	if errors.Is(err, client.ErrNotFound) {
		err = fmt.Errorf("%w: %w", objects.ErrGone, err)
	}
	if err != nil {
		return nil, err
	}
	return body, nil
}

// Collect implements objects.Blobs.
func (b bucketBlobs) Collect(detached bool) {
	if detached {
		b.f.drops.sweepSoon()
	}
	b.f.drops.poke()
}

// Show implements objects.Blobs. Where a file has that name, buckets are served all the same.
func (b bucketBlobs) Show(ctx context.Context) error {
	if err := b.f.ensureDir(ctx, bucketsDir); !errors.Is(err, store.ErrNotDirectory) {
		return err
	}
	return nil
}
