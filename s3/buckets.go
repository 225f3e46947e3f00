package s3

import (
	"errors"
	"net/http"
	"strconv"
	"strings"

	"weed/filer/objects"
	"weed/s3/access"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// defaultRegion is where buckets are for which nobody has named another region. Signatures may name any.
const defaultRegion = "us-east-1"

func (b *bucket) region() string {
	if r := b.Settings[settingRegion]; r != "" {
		return r
	}
	return defaultRegion
}

func ownerOf(account string) xmlbody.Owner {
	return xmlbody.Owner{ID: account, DisplayName: access.NameOf(account)}
}

// maxBuckets is how many entries a page of buckets has.
const maxBuckets = 10_000

// maxListed is how many entries a page of any other listing has.
const maxListed = 1000

// listBuckets shows the buckets that the client may do something with.
func (c *call) listBuckets() error {
	if c.who.Name == access.Anonymous {
		return c.leadToConsole()
	}
	limit := maxBuckets
	if text := c.Params.Get("max-buckets"); text != "" {
		var err error
		if limit, err = strconv.Atoi(text); err != nil || limit < 1 || limit > maxBuckets {
			return s3err.InvalidArgument.Because("Argument max-buckets must be an integer between 1 and %d.", maxBuckets).
				With("ArgumentName", "max-buckets").With("ArgumentValue", text)
		}
	}
	answer := xmlbody.Buckets{Owner: ownerOf(c.who.Account), Prefix: c.Params.Get("prefix")}
	region := c.Params.Get("bucket-region")
	c.who = c.who.ForMany()
	for last := c.Params.Get("continuation-token"); ; { // the last name of the page before
		page, err := c.server.buckets.Buckets(c.ctx, answer.Prefix, last, maxListed)
		if err != nil {
			return err
		}
		for i := range page {
			b := bucket{Bucket: page[i]}
			last = b.Name
			if !access.Allowed(c.who, nil, request.ListBuckets, b.Name, "") || region != "" && region != b.region() {
				continue
			}
			if len(answer.List) == limit { // there is one more
				answer.Next = answer.List[limit-1].Name
				return c.xml(answer.AppendXML(nil))
			}
			answer.List = append(answer.List, xmlbody.Bucket{Name: b.Name, Created: b.Created, Region: b.region()})
		}
		if len(page) < maxListed {
			return c.xml(answer.AppendXML(nil))
		}
	}
}

func badToken() error {
	return s3err.InvalidArgument.Because("The continuation token provided is incorrect").With("ArgumentName", "continuation-token")
}

// number reads a parameter that is a number; more than most is most.
func (c *call) number(name string, most, missing int) (int, error) {
	value, found := c.Params.Lookup(name)
	if !found || value == "" {
		return missing, nil
	}
	n, err := strconv.Atoi(value)
	if errors.Is(err, strconv.ErrRange) && value[0] != '-' {
		n, err = most, nil
	}
	if err != nil || n < 0 {
		return 0, s3err.InvalidArgument.Because("Argument %s must be an integer between 0 and %d", name, 1<<31-1).
			With("ArgumentName", name).With("ArgumentValue", value)
	}
	return min(n, most), nil
}

func (c *call) createBucket() error {
	if err := request.CheckBucketName(c.Bucket); err != nil {
		return err
	}
	config, err := parse(c, xmlbody.ReadBucketConfig)
	if err != nil {
		return err
	}
	next := objects.Bucket{Owner: c.who.Account, Settings: map[string]string{}}
	if config.Region != "" {
		if !isRegion(config.Region) {
			return s3err.InvalidLocationConstraint.For("a region has at most 64 letters, digits and hyphens").With("LocationConstraint", config.Region)
		}
		next.Settings[settingRegion] = config.Region
	}
	if len(config.Tags) > 0 {
		next.Settings[settingTags] = encode(config.Tags)
	}
	if text := c.Get("x-amz-bucket-object-lock-enabled"); strings.EqualFold(text, "true") {
		next.Versioning, next.Locking.Enabled = objects.Enabled, true
	} else if text != "" && !strings.EqualFold(text, "false") {
		return s3err.InvalidArgument.Because("x-amz-bucket-object-lock-enabled is true or false").With("ArgumentName", "x-amz-bucket-object-lock-enabled")
	}
	if err := c.describeBucketACL(&next); err != nil {
		return err
	}
	if err := c.permitSettings(&next); err != nil {
		return err
	}
	there, err := c.server.buckets.Create(c.ctx, c.Bucket, next)
	switch {
	case errors.Is(err, objects.ErrBucketExists) && access.NameOf(there.Owner) == access.NameOf(c.who.Account): // also after its key was replaced
		if !isRepeated(&bucket{Bucket: next}, &bucket{Bucket: *there}) {
			return s3err.BucketAlreadyOwnedByYou.With("BucketName", c.Bucket)
		}
	case errors.Is(err, objects.ErrBucketExists):
		return s3err.BucketAlreadyExists.With("BucketName", c.Bucket)
	case errors.Is(err, objects.ErrInTree):
		return s3err.BucketAlreadyExists.Because("%v", err)
	case err != nil:
		return err
	}
	c.set("Location", c.Prefix+"/"+c.Bucket)
	c.set("x-amz-bucket-arn", arnPrefix+c.Bucket)
	return nil
}

// isRepeated reports whether the owner's request for a bucket that exists succeeds. In AWS it does in us-east-1 only, and programs
// rely on that. The bucket stays as it is, so the request must not ask for other tags or grants, or for locks that it lacks.
func isRepeated(asked, there *bucket) bool {
	tags := asked.Settings[settingTags]
	return asked.region() == defaultRegion && there.region() == defaultRegion && (tags == "" || tags == there.Settings[settingTags]) &&
		(!asked.Locking.Enabled || there.Locking.Enabled) && (asked.Settings[settingACL] == "" || asked.Settings[settingACL] == there.Settings[settingACL])
}

// isRegion accepts what can stand in a field of an answer.
func isRegion(name string) bool {
	for i := range len(name) {
		if c := name[i]; (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && c != '-' {
			return false
		}
	}
	return len(name) <= 64
}

// arnPrefix makes the name of a bucket the one that policies use.
const arnPrefix = "arn:aws:s3:::"

func (c *call) headBucket() error {
	c.set("x-amz-bucket-region", c.in.region())
	c.set("x-amz-bucket-arn", arnPrefix+c.Bucket)
	return nil
}

func (c *call) getBucketLocation() error { return c.xml(xmlbody.AppendLocation(nil, c.in.region())) }

func (c *call) deleteBucket() error {
	if err := c.server.buckets.RemoveBucket(c.ctx, c.Bucket); errors.Is(err, objects.ErrBucketNotEmpty) && c.in.Versioning != objects.Unversioned {
		return s3err.BucketNotEmpty.Because("The bucket you tried to delete is not empty. You must delete all versions in the bucket.")
	} else if err != nil {
		return err
	}
	return c.nothing(http.StatusNoContent)
}
