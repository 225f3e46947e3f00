package fsck

import (
	"context"
	"errors"
	"slices"

	"weed/filer/codec"
	"weed/filer/internal/buckets"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/blob"
)

// errFound ends the search in a bucket.
var errFound = errors.New("found")

// LockedIn returns the buckets that have a locked version with a chunk in a volume.
func (c *Checker) LockedIn(ctx context.Context, volume blob.VolumeID) (names []string, err error) {
	inVolume := func(chunks []codec.Chunk) error {
		if slices.ContainsFunc(chunks, func(c codec.Chunk) bool { return c.FID.Volume == volume }) {
			return errFound
		}
		return nil
	}
	err = c.Buckets.EachBucket(ctx, buckets.Once, "", func(record *store.Record) error {
		all, err := c.Buckets.Objects()
		if err != nil || !objects.IsExtended(record.Value) {
			return err
		}
		in, err := all.Bucket(ctx, record.Name)
		if err == nil && in.Locking.Enabled {
			err = all.Versions().EachLocked(ctx, in.Name, func(o *objects.Object, _ string) error {
				return all.Versions().EachChunks(ctx, in.Name, o, inVolume)
			})
		}
		if errors.Is(err, errFound) {
			names = append(names, record.Name)
		} else if !errors.Is(err, objects.ErrNoBucket) {
			return err
		}
		return nil
	})
	return names, err
}
