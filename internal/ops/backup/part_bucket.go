package backup

import (
	"cmp"
	"context"
	"errors"
	"time"

	"weed/filer/codec"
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
	return func(ctx context.Context, key string) error { return r.restoreKey(ctx, versions, key, common) }, nil
}

// restoreKey restores the versions of a key, from the latest to the oldest.
func (r *partRestore) restoreKey(ctx context.Context, versions objects.Versions, key string, item wire.RestoreItem) error {
	item.Key, item.Overwrite = key, r.Overwrite
	laterAreLost := true
	return versions.EachSaved(ctx, r.Bucket, key, func(v *objects.Saved) error {
		item.Value, item.Body, item.Latest, item.Parts = v.Row.Head, v.Row.Body, v.Latest, v.Parts
		outcome, err := r.offer(ctx, &item, v.Chunks)
		if err == nil && outcome == wire.Skipped && laterAreLost && !v.Latest {
			outcome, err = r.promote(ctx, item, v.Chunks)
		}
		laterAreLost = laterAreLost && errors.Is(err, errLost)
		return r.count(key, &item, outcome, err)
	})
}

// promote offers an earlier version as the latest, because a store takes earlier versions only below a later version. It replaces no object.
func (r *partRestore) promote(ctx context.Context, item wire.RestoreItem, chunks []codec.Chunk) (wire.RestoreOutcome, error) {
	item.Latest, item.Overwrite = true, false
	outcome, err := r.offer(ctx, &item, chunks)
	if err != nil || outcome == wire.Kept || outcome == wire.Skipped {
		return wire.Skipped, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tally.Outdated++
	r.source.warn("an earlier version of %q is now its current version", item.Key)
	return outcome, nil
}
