package store

import (
	"context"
	"errors"
)

var (
	// ErrQuota says that a change would take a bucket above its quota. Nothing has changed.
	ErrQuota = errors.New("the bucket's quota is exceeded")
	// ErrNotExtended says that a store can't keep buckets with versions, locks, lifecycle rules or quotas.
	ErrNotExtended = errors.New("this metadata store supports no versioning, object lock, lifecycle or quota")
)

// PageRequest selects a page of a set.
type PageRequest struct {
	Set Set
	PageOptions
	OneKey bool // Prefix is a whole key: rows of longer keys are left out. It excludes Delimiter
}

// PrefixText returns what the texts of all selected names begin with.
func (r *PageRequest) PrefixText() string {
	if r.OneKey {
		return Name{Key: r.Prefix}.Text()
	}
	return PrefixText(r.Prefix)
}

// Extended is a Buckets that can keep versions, locks, lifecycle rules and quotas. It obeys all fields of Change. Its versions grow: a change
// that begins after another one has ended gets a higher version, in whichever bucket.
//
// Releases without these features would destroy versions. So after PutBucket with a value for which Options.IsExtended is true, those releases
// must fail on the bucket, even if they are running already. A store that can't ensure this returns ErrNotExtended.
type Extended interface {
	// Pages returns several pages as of one moment. Versions move between Objects and History in both directions, so two calls of Rows
	// could both miss a version. Errors: ErrNoBucket, ErrUnavailable.
	Pages(ctx context.Context, bucket string, wanted []PageRequest) ([]Page, error)
	// Held sums up the rows of Objects, History and Uploads, without delete markers. If the store has no count of the bucket, Held counts
	// it first, and the store keeps the count from then on. Errors: ErrNoBucket, ErrNotCounted (the bucket is not extended), ErrUnavailable.
	Held(ctx context.Context, bucket string) (Usage, error)
}

// Exceeds reports whether a change by delta, which has led to this sum, breaks a quota.
func (u Usage) Exceeds(quota, delta Usage) bool {
	return quota.Objects > 0 && delta.Objects > 0 && u.Objects > quota.Objects || quota.Bytes > 0 && delta.Bytes > 0 && u.Bytes > quota.Bytes
}
