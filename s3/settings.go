package s3

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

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
	schedule lifecycle.Schedule // of those rules; settings.parse sets it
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

// settingsLife is how long a change that another gateway makes may go unseen.
const settingsLife = time.Second

// settings remembers buckets, since every request asks for one. What this gateway changes takes effect at once.
type settings struct {
	buckets     *objects.Buckets
	now         func() time.Time
	day         time.Duration // of lifecycle rules
	changes     atomic.Uint64 // made here
	known       sync.Map      // name -> *remembered
	parsedBytes atomic.Int64  // of all that was parsed since known was emptied
}

// maxParsedBytes bounds the memory of known. A policy of 20 KiB may take fifty times as much when it is parsed.
const maxParsedBytes = 64 << 20

// bytes returns about how much memory a bucket holds. Its other settings take a few times their text.
func (b *bucket) bytes() int64 {
	n := 1<<10 + b.policy.Bytes() + 8*len(b.Lifecycle)
	for _, text := range b.Settings {
		n += 8 * len(text)
	}
	return int64(n)
}

type remembered struct {
	*bucket
	until   time.Time
	changes uint64 // when it was read
}

func (s *settings) init(buckets *objects.Buckets, now func() time.Time, day time.Duration) {
	s.buckets, s.now, s.day = buckets, now, day
}

// recall returns a bucket that was read within settingsLife, or nil.
func (s *settings) recall(name string) *bucket {
	if found, ok := s.known.Load(name); ok {
		if r := found.(*remembered); r.changes == s.changes.Load() && s.now().Before(r.until) {
			return r.bucket
		}
	}
	return nil
}

// read returns a bucket as it is now. Errors: objects.ErrNoBucket, and errPolicy as from readBucket.
func (s *settings) read(ctx context.Context, name string) (*bucket, error) {
	changes := s.changes.Load() // before the store is read: a change that comes meanwhile outdates what is found
	record, err := s.buckets.Bucket(ctx, name)
	if err != nil {
		s.known.Delete(name)
		return nil, err
	}
	b, err := s.parse(record)
	if err != nil {
		s.known.Delete(name)
		return b, err
	}
	s.known.Store(name, &remembered{bucket: b, until: s.now().Add(settingsLife), changes: changes})
	return b, nil
}

// parse is readBucket, but parses the policy and the rules only once for each state of the record.
func (s *settings) parse(record *objects.Bucket) (*bucket, error) {
	if found, ok := s.known.Load(record.Name); ok && found.(*remembered).SameRecord(record) {
		return found.(*remembered).bucket, nil
	}
	b, err := readBucket(record)
	if err == nil && b.rules != nil {
		b.schedule = b.rules.Schedule(s.day)
	}
	if err == nil && s.parsedBytes.Add(b.bytes()) > maxParsedBytes {
		s.parsedBytes.Store(b.bytes())
		s.known.Clear()
	}
	return b, err
}

// change sets a setting of a bucket, or removes it with "".
func (s *settings) change(ctx context.Context, name, setting, value string) error {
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
func (s *settings) edit(ctx context.Context, name string, change func(*objects.Bucket)) error {
	defer s.changes.Add(1)
	_, err := s.buckets.ChangeBucket(ctx, name, func(b *objects.Bucket) error {
		change(b)
		return nil
	})
	return err
}
