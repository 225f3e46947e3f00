package s3

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"weed/filer/objects"
	"weed/internal/bucket/acl"
	"weed/internal/bucket/lifecycle"
	"weed/s3/access"
	"weed/s3/cors"
	"weed/s3/xmlbody"
)

// Names of a bucket's settings in the store.
const (
	settingRegion = "region" // package objects reads it, too
	settingTags   = "tags"   // JSON of a list of tags
	settingCORS   = "cors"   // JSON of a list of rules
	settingPolicy = "policy" // as the client wrote it
	settingACL    = "acl"    // see acl.List.Encode
	settingPublic = "public" // JSON of xmlbody.PublicAccess

	settingNoOwnership = "noOwnership" // "true" after the ownership controls were deleted
)

// A bucket is its record, with what its settings mean.
type bucket struct {
	objects.Bucket
	cors     []cors.Rule
	policy   *access.Policy // as it counts; nil without a policy or a block
	acl      acl.List
	public   xmlbody.PublicAccess
	rules    *lifecycle.Config  // nil without lifecycle rules
	schedule lifecycle.Schedule // of those rules; parseBucket sets it
}

// errPolicy says that the stored policy of a bucket can't be read, such as one that a later release has written.
var errPolicy = errors.New("its policy can't be read: an admin can replace or delete it")

// readBucket reads the settings of a bucket. With errPolicy it returns the bucket without its policy.
func readBucket(record *objects.Bucket) (*bucket, error) {
	b := &bucket{Bucket: *record, acl: acl.Decode(record.Settings[settingACL], record.Owner)}
	var err error
	if text := record.Settings[settingCORS]; text != "" {
		err = json.Unmarshal([]byte(text), &b.cors)
	}
	if text := record.Settings[settingPublic]; text != "" && err == nil {
		err = json.Unmarshal([]byte(text), &b.public)
	}
	if record.Lifecycle != "" && err == nil {
		b.rules, err = lifecycle.Decode(record.Lifecycle)
	}
	if err != nil {
		return nil, fmt.Errorf("settings of bucket %s: %w", record.Name, err)
	}
	if text := record.Settings[settingPolicy]; text != "" {
		if b.policy, err = access.ReadPolicy([]byte(text), record.Name); err != nil {
			err = fmt.Errorf("bucket %s: %w: %v", record.Name, errPolicy, err) // not as an S3 error: this request is not at fault
		}
	}
	if b.public.RestrictBuckets {
		b.policy = b.policy.Restricted()
	}
	return b, err
}

// Bytes implements objects.Sized. The other settings take a few times their text.
func (b *bucket) Bytes() int64 {
	n := 1<<10 + b.policy.Bytes() + 8*len(b.Lifecycle)
	for _, text := range b.Settings {
		n += 8 * len(text)
	}
	return int64(n)
}

// parseBucket is readBucket with the schedule of the lifecycle rules.
func (s *Server) parseBucket(record *objects.Bucket) (*bucket, error) {
	b, err := readBucket(record)
	if err == nil && b.rules != nil {
		b.schedule = b.rules.Schedule(s.day)
	}
	return b, err
}

// change sets a setting of a bucket, or removes it with "".
func (s *Server) change(ctx context.Context, name, setting, value string) error {
	return s.edit(ctx, name, func(b *objects.Bucket) {
		if b.Settings == nil {
			b.Settings = make(map[string]string)
		}
		if b.Settings[setting] = value; value == "" {
			delete(b.Settings, setting)
		}
	})
}

// edit changes the record of a bucket.
func (s *Server) edit(ctx context.Context, name string, change func(*objects.Bucket)) error {
	_, err := s.buckets.ChangeBucket(ctx, name, func(b *objects.Bucket) error {
		change(b)
		return nil
	})
	return err
}
