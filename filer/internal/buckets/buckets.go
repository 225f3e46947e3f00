package buckets

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"weed/client"
	"weed/filer/internal/chunks"
	"weed/filer/internal/rules"
	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/bucket/sse"
	"weed/internal/cluster/trustedtime"
	"weed/internal/task/pause"
)

// Service joins the S3 buckets of a store with the chunks, the rules and the tree that they share with files.
type Service struct {
	Store      store.Store
	Chunks     *chunks.Store
	Files      *tree.Tree
	Rules      *rules.Book
	Log        *slog.Logger
	Now        func() time.Time
	Clock      *trustedtime.Clock // may be nil
	ChunkBytes int64
	Masters    *client.Client
	Impatient  *client.Client // repeats no request
	Keys       *sse.Ring      // of encryption
	// ConfirmHome may be nil. See objects.Buckets.ConfirmHomes.
	ConfirmHome func(context.Context, *objects.Bucket) error

	objects   atomic.Pointer[objects.Buckets] // which remember the settings of buckets
	protected protectedVolumes
	format    atomic.Pointer[knownFormat]
}

// Objects returns the S3 buckets of the store. Errors: store.ErrNoBuckets.
func (b *Service) Objects() (*objects.Buckets, error) {
	if b.objects.Load() == nil {
		all, err := objects.Open(b.Store, b.Blobs(), b.Now)
		if err != nil {
			return nil, err
		}
		all.ConfirmHomes(b.ConfirmHome)
		b.objects.CompareAndSwap(nil, all.WithKeys(b.Keys).WithClock(b.Clock))
	}
	return b.objects.Load(), nil
}

// Blobs returns the storage for the contents of objects.
func (b *Service) Blobs() objects.Blobs { return bucketBlobs{b} }

// Dir is the directory in which buckets are shown, beside ordinary directories.
const Dir = store.BucketsDir

// BucketAt returns the bucket that contains a path, and the path's key in that bucket. The bucket is nil if there is none. Errors:
// objects.ErrConverting, together with the bucket.
func (b *Service) BucketAt(ctx context.Context, path store.Path) (in *objects.Bucket, key string, err error) {
	rest, below := strings.CutPrefix(string(path), string(Dir)+"/")
	buckets, err := b.Objects()
	if !below || err != nil {
		return nil, "", nil //nolint:nilerr // a store that keeps no buckets
	}
	name, key, _ := strings.Cut(rest, "/")
	in, err = buckets.Bucket(ctx, name)
	if errors.Is(err, objects.ErrNoBucket) {
		return nil, "", nil
	}
	return in, key, err
}

// HasBuckets reports whether there is any bucket.
func (b *Service) HasBuckets(ctx context.Context) (bool, error) {
	buckets, err := b.Objects()
	if err != nil {
		return false, nil //nolint:nilerr // a store that keeps no buckets
	}
	list, err := buckets.Buckets(ctx, "", "", 1)
	return len(list) > 0, err
}

// NeedsKey reports whether a path belongs to S3 buckets. Links must not lead to such a path: the reader's access key was not checked, and a bucket's
// files are still in the tree during a conversion.
func (b *Service) NeedsKey(ctx context.Context, path store.Path) (bool, error) {
	if path == Dir {
		return b.HasBuckets(ctx)
	}
	in, _, err := b.BucketAt(ctx, path)
	if errors.Is(err, objects.ErrConverting) {
		return true, nil
	}
	return in != nil, err
}

// NoneConverts returns objects.ErrConverting if a directory is becoming a bucket.
func (b *Service) NoneConverts(ctx context.Context) error {
	buckets, err := b.Objects()
	if errors.Is(err, store.ErrNoBuckets) {
		return nil
	}
	for after := ""; err == nil; {
		var list []objects.Bucket
		list, err = buckets.Buckets(ctx, "", after, tree.MaxBatch)
		for i := range list {
			if after = list[i].Name; list[i].IsConverting() {
				return fmt.Errorf("%s: %w", after, objects.ErrConverting)
			}
		}
		if len(list) < tree.MaxBatch {
			break
		}
	}
	return err
}

// AbortIdleUploads aborts multipart uploads that have received no part for the idle time. It checks once in each interval, until ctx ends.
func (b *Service) AbortIdleUploads(ctx context.Context, idle, interval time.Duration) {
	all, err := b.Objects()
	if err != nil { // this store keeps no buckets
		return
	}
	for wait := min(time.Minute, interval); pause.For(ctx, wait); wait = interval {
		err := all.AbortIdle(ctx, b.Clock.Cutoff(b.Now()).Add(-idle), func(bucket string, u *objects.OpenUpload) {
			b.Log.Info("an idle upload was aborted", "bucket", bucket, "key", u.Key, "upload", u.ID, "begun", u.Modified)
		})
		if err != nil && ctx.Err() == nil {
			b.Log.Warn("not all S3 buckets were searched for abandoned uploads", "error", err)
		}
	}
}
