package backup

import (
	"cmp"
	"context"
	"errors"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/bucket/sse"
	"weed/internal/wire"
)

// planBucket creates the bucket if it is missing, and lists its keys.
func (r *partRestore) planBucket(ctx context.Context, saved store.Store, p *plan) (unit, error) {
	rows, err := saved.Buckets()
	if err != nil {
		return nil, err
	}
	bucket, err := rows.Bucket(ctx, r.Bucket)
	if errors.Is(err, store.ErrNoBucket) {
		return nil, errNotSaved
	}
	keys, _, keysErr := saved.Setting(ctx, sse.Setting)
	if err = cmp.Or(err, keysErr); err != nil {
		return nil, err
	}
	common := wire.RestoreItem{Bucket: cmp.Or(r.As, r.Bucket), Private: r.As != "" && r.As != r.Bucket, EncryptionKeys: keys}
	versions, found := objects.New(rows, nil, time.Now).Versions(), r.Object == ""
	err = versions.EachSaved(ctx, r.Bucket, r.Object, func(v *objects.Saved) error {
		found = true
		if p.bytes += sizeOf(v.Chunks); v.Latest {
			return p.add(v.Row.Key, v.Chunks)
		}
		return nil
	})
	if err != nil || !found {
		return nil, cmp.Or(err, errNotSaved)
	}
	item := common
	item.Value = bucket.Value
	outcome, err := r.send(ctx, &item, nil)
	if r.tally.NewBucket = outcome == wire.Restored; err != nil {
		return nil, err
	}
	return func(ctx context.Context, key string) error {
		return versions.EachSaved(ctx, r.Bucket, key, func(v *objects.Saved) error {
			item := common
			item.Key, item.Value, item.Body, item.Latest, item.Parts = key, v.Row.Head, v.Row.Body, v.Latest, v.Parts
			return r.restore(ctx, key, &item, v.Chunks)
		})
	}, nil
}
