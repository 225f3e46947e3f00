package objects

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"weed/filer/store"
	"weed/internal/meta/capability"
	"weed/internal/meta/format"
)

// MinIO drops the slashes at the start of a key, and applications have come to rely on that. A bucket with DropsSlash does the same.
// A gateway turns a client's key into the stored key with KeyFor. No request could reach a stored key with a slash, so such a bucket has none.

// ErrSlash says that a key with a leading slash and the setting DropsSlash exclude each other. Nothing has changed.
var ErrSlash = errors.New("a bucket that drops the leading slash can't store a key that begins with a slash, or has nothing else")

// KeyFor returns the key that is used in this bucket for a client's key. A key of nothing but slashes stays as it is, because the
// empty key would name the bucket.
func (b *Bucket) KeyFor(sent string) string {
	if used := strings.TrimLeft(sent, "/"); b.DropsSlash && used != "" {
		return used
	}
	return sent
}

// SetDropsSlash changes whether a bucket drops the leading slash of a key.
// Errors: ErrSlash, format.ErrOld, format.ErrFrozen, format.ErrInUse, and those of ChangeBucket.
func SetDropsSlash(ctx context.Context, b *Buckets, bucket string, drops bool) error {
	var dropped bool
	set := func(ctx context.Context, drops bool) error {
		_, err := b.ChangeBucket(ctx, bucket, func(in *Bucket) error { dropped, in.DropsSlash = in.DropsSlash, drops; return nil })
		return err
	}
	if !drops {
		return set(ctx, false)
	}
	if err := b.catalog.checkNoSlash(ctx, bucket); err != nil {
		return err
	}
	if err := set(ctx, true); err != nil {
		return err
	}
	// Such a key may have been written just before the setting. No later write can add one.
	err := b.catalog.checkNoSlash(ctx, bucket)
	if err != nil && !dropped { // a request that merely repeats the setting must not take it away
		return errors.Join(err, set(context.WithoutCancel(ctx), false))
	}
	return err
}

// IsUnknownSetting reports whether a change was refused because the store, or one of its servers, is too old for the setting.
func IsUnknownSetting(err error) bool {
	return errors.Is(err, format.ErrOld) || errors.Is(err, format.ErrFrozen) || errors.Is(err, format.ErrInUse)
}

func (c *catalog) checkNoSlash(ctx context.Context, bucket string) error {
	for _, set := range []store.Set{store.Objects, store.History, store.Uploads} {
		page, err := c.rows.Rows(ctx, bucket, set, store.PageOptions{Prefix: "/", Limit: 1})
		if err != nil {
			return err
		}
		if len(page.Rows) > 0 {
			return fmt.Errorf("%w: %s has %.200q. Delete such objects first, with their versions and uploads", ErrSlash, bucket, page.Rows[0].Key)
		}
	}
	return nil
}

// checkSlashIsKnown refuses the first bucket with DropsSlash while a server would refuse that bucket. Errors: format.ErrInUse.
func (c *catalog) checkSlashIsKnown(ctx context.Context) error {
	// After the first bucket the servers are not asked again, because a member that is down would keep new buckets from getting the setting.
	for after := ""; ; {
		records, err := c.rows.Buckets(ctx, store.ListOptions{After: after, Limit: bucketsPerLook})
		if err != nil {
			return err
		}
		for _, record := range records {
			if in, damaged := decodeBucket(record.Name, record.Value); damaged == nil && in.DropsSlash {
				return nil
			}
			after = record.Name
		}
		if len(records) < bucketsPerLook {
			return format.Check(ctx, capability.Of(c.gate.store).Census, format.KnowsSlash)
		}
	}
}

// bucketsPerLook is small, because the first page usually has the answer.
const bucketsPerLook = 64

// checkSlash refuses a change that would give a bucket with DropsSlash a key with a leading slash. A mirror takes what its home has
// accepted, because keys and settings may arrive in another order than they were written.
func (m *mutation) checkSlash() error {
	if !m.in.DropsSlash || m.in.Site.Role == Mirror {
		return nil
	}
	for i := range m.change.Edits {
		e := &m.change.Edits[i]
		if e.Do == store.Write && strings.HasPrefix(e.Name.Key, "/") && (e.Set == store.Objects || e.Set == store.History || e.Set == store.Uploads) {
			return fmt.Errorf("%w: %.200q. Use another key or bucket, or run weed bucket slash -keep", ErrSlash, e.Name.Key)
		}
	}
	return nil
}
