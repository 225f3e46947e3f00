package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"

	"weed/filer/store"
	"weed/internal/bucket/sse"
	"weed/internal/meta/capability"
	"weed/internal/task/retry"
)

// Versioning says whether a bucket keeps the versions of its objects. The values are the words of S3.
type Versioning string

// The states of versioning. A bucket never returns to Unversioned.
const (
	Unversioned Versioning = ""
	Enabled     Versioning = "Enabled"
	Suspended   Versioning = "Suspended" // a write replaces the null version, and leaves all others
)

// settingWebsite needs the raised format. A gateway of release 0.3.0 would report that the bucket has no website, and would
// acknowledge the removal of a website that stays public.
const settingWebsite = "website"

// maxExtendedBytes bounds the record of an extended bucket. It holds the 1,000 lifecycle rules that S3 allows.
const maxExtendedBytes = 512 << 10

func (b *Bucket) isExtended() bool {
	return b.extended || b.hasFields() || b.Versioning != Unversioned || b.Locking != Locking{} || b.Quota != store.Usage{} || b.Lifecycle != "" || b.Ownership != "" ||
		b.Encryption != sse.Rule{} || b.Settings[settingWebsite] != "" ||
		b.Settings[settingEvents] != "" // an older release would write without events
}

// mayFollow refuses settings that break what the earlier settings have promised.
func (b *Bucket) mayFollow(old *Bucket) error {
	switch {
	case old.Locking.Enabled && (!b.Locking.Enabled || b.Versioning != Enabled), old.Versioning != Unversioned && b.Versioning == Unversioned:
		return fmt.Errorf("%s: %w", b.Name, ErrPermanent)
	case b.Locking != Locking{} && b.Versioning != Enabled:
		return fmt.Errorf("%s: %w, and object lock needs it", b.Name, ErrNotVersioned)
	}
	return nil
}

// catalog reads and writes the records of buckets, and keeps their cache up to date.
type catalog struct {
	rows       store.Buckets
	cache      bucketCache
	can        capability.Buckets
	gate       gate
	watermarks sync.Map // name -> *watermark

	confirmHome func(context.Context, *Bucket) error // see ConfirmHomes
}

// forget is for a bucket that is gone.
func (c *catalog) forget(name string) {
	c.cache.drop(name)
	c.watermarks.Delete(name)
}

// read returns a bucket that the caller may change. Errors: ErrNoBucket.
func (c *catalog) read(ctx context.Context, name string) (*Bucket, error) {
	rec, err := c.rows.Bucket(ctx, name)
	if errors.Is(err, ErrNoBucket) {
		c.forget(name)
	}
	if err != nil {
		return nil, err
	}
	bucket, err := decodeBucket(name, rec.Value)
	if err != nil {
		c.cache.drop(name)
		return nil, err
	}
	bucket.version = rec.Version
	if entry := c.cache.get(name); entry != nil && !entry.bucket.SameRecord(bucket) {
		c.cache.drop(name) // Put must know of a new default encryption before it uploads, and not only at its commit
	}
	if err := judgedIn(ctx, name).meet(bucket); err != nil {
		return nil, err
	}
	return bucket, nil
}

// recall returns a bucket as it was last read, and reports whether that was before this call.
func (c *catalog) recall(ctx context.Context, name string) (_ *Bucket, stale bool, err error) {
	if entry := c.cache.get(name); entry != nil && judgedIn(ctx, name).covers(entry.bucket) {
		return entry.bucket, true, nil
	}
	bucket, err := c.refresh(ctx, name)
	return bucket, false, err
}

func (c *catalog) refresh(ctx context.Context, name string) (*Bucket, error) {
	bucket, err := c.read(ctx, name)
	if err != nil {
		c.cache.drop(name)
		return nil, err
	}
	entry, err := c.cache.put(bucket)
	if err != nil {
		return nil, err
	}
	return entry.bucket, nil
}

// change is Buckets.ChangeBucket for any writer.
func (c *catalog) change(ctx context.Context, by writer, name string, change func(*Bucket) error) (*Bucket, error) {
	var next Bucket
	err := retry.While(isConflict, func() error {
		old, err := c.read(ctx, name)
		if err != nil {
			return err
		}
		before := old.encode() // change may write into the map that next shares with old
		next = *old
		if err := change(&next); err != nil {
			return err
		}
		next.Name, next.unknown, next.Site = name, old.unknown, old.Site
		if err := c.admit(ctx, by, old); err != nil && !bytes.Equal(before, next.encode()) {
			return err
		}
		return c.write(ctx, old, &next)
	})
	if err != nil {
		return nil, err
	}
	return &next, nil
}

// write replaces a bucket's record. For a new bucket, old is the zero Bucket.
func (c *catalog) write(ctx context.Context, old, next *Bucket) (err error) {
	if err := next.mayFollow(old); err != nil {
		return err
	}
	if next.ForeignIDs = next.ForeignIDs || old.ForeignIDs; next.hasFields() || next.Settings[settingWebsite] != "" {
		if err := c.gate.check(ctx); err != nil {
			return fmt.Errorf("bucket %s: %w", next.Name, err)
		}
	}
	if next.DropsSlash && !old.DropsSlash {
		if err := c.checkSlashIsKnown(ctx); err != nil {
			return fmt.Errorf("bucket %s: %w", next.Name, err)
		}
	}
	limit := store.MaxHeadBytes
	if next.extended = old.extended || next.isExtended(); next.extended {
		if c.can.Extended == nil {
			return ErrNotExtended
		}
		limit = maxExtendedBytes
	}
	value := next.encode()
	if len(value) > limit {
		return fmt.Errorf("bucket %s: %w: its settings have %d bytes", next.Name, ErrTooLarge, len(value))
	}
	next.version, err = c.rows.PutBucket(ctx, next.Name, old.version, value)
	c.cache.invalidate(next.Name)
	return err
}

// remove removes a bucket's record, if it still has that version.
func (c *catalog) remove(ctx context.Context, name string, version store.Version) error {
	err := c.rows.RemoveBucket(ctx, name, version)
	if c.cache.invalidate(name); err == nil {
		c.forget(name)
	}
	return err
}
