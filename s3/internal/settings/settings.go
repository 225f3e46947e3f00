// Package settings parses the record of a bucket into what requests need: its policy, its ACL, its website, and its CORS and lifecycle rules.
package settings

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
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
	Region = "region" // package objects reads it, too
	Tags   = "tags"   // JSON of a list of tags
	CORS   = "cors"   // JSON of a list of rules
	Policy = "policy" // as the client wrote it
	ACL    = "acl"    // see acl.List.Encode
	Public = "public" // JSON of xmlbody.PublicAccess

	Website     = "website"     // JSON of xmlbody.Website; package objects knows the name, too
	NoOwnership = "noOwnership" // "true" after the ownership controls were deleted
)

// DefaultRegion is the region of a bucket whose creator has named none. Signatures may name any region.
const DefaultRegion = "us-east-1"

// DefaultTransitionMinimum is what a lifecycle configuration says about transitions if its writer has said nothing.
const DefaultTransitionMinimum = "all_storage_classes_128K"

// IsRegion reports whether a name is safe in a response header.
func IsRegion(name string) bool {
	for i := range len(name) {
		if c := name[i]; (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && c != '-' {
			return false
		}
	}
	return len(name) <= 64
}

// A Bucket is a record with its parsed settings. Requests share it, so it is read-only.
type Bucket struct {
	objects.Bucket
	CORS     []cors.Rule
	Policy   *access.Policy // as limited by the public access block; nil without a policy or a block
	ACL      acl.List
	Public   xmlbody.PublicAccess
	Website  *xmlbody.Website   // nil unless the bucket is a website
	Rules    *lifecycle.Config  // nil without lifecycle rules
	Schedule lifecycle.Schedule // of those rules; only a Cache sets it
}

// ErrPolicy says that the stored policy of a bucket can't be read, such as one that a later release has written.
var ErrPolicy = errors.New("its policy can't be read: an admin can replace or delete it")

// Parse reads the settings of a bucket. With ErrPolicy it returns the bucket without its policy.
func Parse(record *objects.Bucket) (*Bucket, error) {
	b := &Bucket{Bucket: *record, ACL: acl.Decode(record.Settings[ACL], record.Owner)}
	var err error
	if text := record.Settings[CORS]; text != "" {
		err = json.Unmarshal([]byte(text), &b.CORS)
	}
	if text := record.Settings[Public]; text != "" && err == nil {
		err = json.Unmarshal([]byte(text), &b.Public)
	}
	if text := record.Settings[Website]; text != "" && err == nil {
		err = json.Unmarshal([]byte(text), &b.Website)
	}
	if record.Lifecycle != "" && err == nil {
		b.Rules, err = lifecycle.Decode(record.Lifecycle)
	}
	if err != nil {
		return nil, fmt.Errorf("settings of bucket %s: %w", record.Name, err)
	}
	if text := record.Settings[Policy]; text != "" {
		if b.Policy, err = access.ReadPolicy([]byte(text), record.Name); err != nil {
			err = fmt.Errorf("bucket %s: %w: %v", record.Name, ErrPolicy, err) // not as an S3 error: this request is not at fault
		}
	}
	if b.Public.RestrictBuckets {
		b.Policy = b.Policy.Restricted()
	}
	return b, err
}

// IsListed reports whether a listing of buckets shows a bucket to who. facts may be nil.
func IsListed(record *objects.Bucket, who *access.Identity, facts access.Facts) bool {
	return access.Lists(who, record.Name, func() (*access.Policy, bool) {
		if record.Settings[Policy] == "" {
			return nil, true
		}
		b, err := Parse(record)
		if err != nil {
			return nil, false // such a bucket refuses every request
		}
		return b.Policy.For(facts), true
	})
}

// Encode returns the stored form of a setting that is JSON.
func Encode(v any) string {
	text, _ := json.Marshal(v) // lists of strings and numbers always encode
	return string(text)
}

// Bytes implements objects.Sized. Settings other than the policy take a few times their text.
func (b *Bucket) Bytes() int64 {
	n := 1<<10 + b.Policy.Bytes() + 8*len(b.Lifecycle)
	for _, text := range b.Settings {
		n += 8 * len(text)
	}
	return int64(n)
}

// Region returns the bucket's region.
func (b *Bucket) Region() string {
	if r := b.Settings[Region]; r != "" {
		return r
	}
	return DefaultRegion
}

// OwnerOf returns the owner of an object as an ACL shows it. Without ACLs the bucket's owner owns everything.
func (b *Bucket) OwnerOf(o *objects.Object) string {
	if b.Ownership == "" {
		return b.Owner
	}
	return cmp.Or(o.Owner, b.Owner)
}

// Shared returns what the ACL of an object grants to others than the owners.
func (b *Bucket) Shared(o *objects.Object) acl.List {
	if o.ACL == "" {
		return nil
	}
	owner := cmp.Or(o.Owner, b.Owner)
	return acl.Decode(o.ACL, owner).Beyond(owner, b.Owner)
}

// A Cache gives a gateway the parsed settings of buckets. Package objects holds them, and invalidates them.
type Cache struct {
	*objects.Parsed[*Bucket]
	day time.Duration
}

// NewCache returns the settings of buckets. day is the length of a day in lifecycle rules.
func NewCache(buckets *objects.Buckets, now func() time.Time, day time.Duration) *Cache {
	c := &Cache{day: day}
	c.Parsed = objects.NewParsed(buckets, now, c.Parse)
	return c
}

// Parse is the function Parse, and adds the schedule of the lifecycle rules. It caches nothing.
func (c *Cache) Parse(record *objects.Bucket) (*Bucket, error) {
	b, err := Parse(record)
	if err == nil && b.Rules != nil {
		b.Schedule = b.Rules.Schedule(c.day)
	}
	return b, err
}
