package s3

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"weed/filer/objects"
	"weed/internal/http/httpx"
	"weed/s3/access"
	"weed/s3/request"
	"weed/s3/xmlbody"
)

// lateFacts says which facts a handler learns after the request was admitted.
type lateFacts byte

const (
	ofObject lateFacts = 1 << iota // its tags and its ACL
	ofBody                         // the tags or the lock that a document or a form asks for
)

// asked is what a request wants an object to have.
type asked struct {
	tags        map[string]string
	mode, until string
	hold        string
}

// Defers implements access.Deferring.
func (c *call) Defers(key string) bool {
	source := ofBody
	if strings.HasPrefix(key, access.ExistingTagKey) {
		source = ofObject
	}
	if c.deferring&source == 0 {
		return false
	}
	c.provisional = true
	return true
}

// Fact implements access.Facts.
func (c *call) Fact(key string) (value string, found bool) {
	switch key {
	case "aws:sourceip":
		addr := httpx.ClientOf(c.http).Addr
		return addr.String(), addr.IsValid()
	case "aws:securetransport":
		return strconv.FormatBool(httpx.ClientOf(c.http).HTTPS), true
	case "aws:referer":
		return c.Lookup("referer")
	case "aws:useragent":
		return c.Lookup("user-agent")
	case "aws:currenttime", "aws:epochtime":
		return itoa(c.now.Unix()), true
	}
	if !c.actsOn(key) {
		return "", false
	}
	switch key {
	case "s3:prefix", "s3:delimiter":
		return c.Params.Lookup(key[len("s3:"):])
	case "s3:max-keys":
		n, err := c.number("max-keys", math.MaxInt32, -1) // as the listing reads it
		return itoa(int64(n)), err == nil && n >= 0
	case "s3:" + encryptionField, "s3:" + keyIDField, "s3:" + customerAlgorithmField:
		value = c.askedEncryption(key[len("s3:"):])
		return value, value != ""
	case "s3:x-amz-copy-source":
		from, err := request.CopySource(c.Get("x-amz-copy-source")) // a source has many spellings, and a policy names one
		return from.Bucket + "/" + from.Key, err == nil
	}
	switch name := strings.TrimPrefix(key, "s3:"); {
	case strings.HasPrefix(key, access.ExistingTagKey):
		return tagOf(c.subject, key)
	case strings.HasPrefix(name, "x-amz-"), strings.HasPrefix(name, "if-"):
		value = c.Get(name)
		return value, value != ""
	}
	return c.askedFor().fact(key, c.now)
}

// actsOn reports whether the operation acts on the header or parameter of a condition key. If not, the fact is absent, as in AWS.
// Otherwise a statement for s3:* that allows one prefix would allow every GetObject with that parameter.
func (c *call) actsOn(key string) bool {
	name := strings.TrimPrefix(key, "s3:")
	switch {
	case name == "prefix", name == "delimiter", name == "max-keys":
		return c.lists() || c.Op == request.ListBuckets
	case name == "x-amz-copy-source", name == "x-amz-metadata-directive":
		return c.Op == request.CopyObject || c.Op == request.UploadPartCopy
	case name == "x-amz-object-ownership":
		return c.Op == request.CreateBucket
	case name == "x-amz-acl", strings.HasPrefix(name, "x-amz-grant-"):
		return c.writes() || c.Op == "PutObjectAcl" || c.Op == "PutBucketAcl" || c.Op == request.CreateBucket
	case name == customerAlgorithmField, strings.HasPrefix(name, "if-"):
		return c.writes() || c.Op == request.GetObject || c.Op == request.HeadObject || c.Op == request.DeleteObject && name == "if-match" ||
			c.Op == "GetObjectAttributes" && name == customerAlgorithmField
	case strings.HasPrefix(key, access.ExistingTagKey):
		return true
	}
	return c.writes() || c.asked != nil && !strings.HasPrefix(name, "x-amz-")
}

// lists reports whether the operation lists the keys of a bucket.
func (c *call) lists() bool {
	return c.Op == request.ListObjects || c.Op == request.ListObjectsV2 || c.Op == "ListObjectVersions" || c.Op == "ListMultipartUploads"
}

// writes reports whether the operation is a step towards a new object.
func (c *call) writes() bool {
	switch c.Op {
	case request.PutObject, request.PostObject, request.CopyObject, "CreateMultipartUpload", request.UploadPart, request.UploadPartCopy, request.CompleteMultipartUpload:
		return true
	default:
		return false
	}
}

func tagOf(o *objects.Object, key string) (value string, found bool) {
	if o != nil {
		value, found = o.Tags[key[len(access.ExistingTagKey):]]
	}
	return value, found
}

// askedFor returns what the body asks for, if the handler has read it, or else what the headers ask for.
func (c *call) askedFor() *asked {
	if c.asked != nil {
		return c.asked
	}
	return &asked{tags: c.tagging.of(c.Get("x-amz-tagging")), mode: c.Get(lockModeField), until: c.Get(lockUntilField), hold: c.Get(lockHoldField)}
}

// parsedTagging keeps the tags of a header, because a policy may ask for them in each of a thousand conditions.
type parsedTagging struct {
	header string
	tags   map[string]string
}

// of returns the tags. The handler refuses a header that is malformed or has too many tags, so one tag too many is enough here.
func (p *parsedTagging) of(header string) map[string]string {
	if header != p.header {
		p.header, p.tags = header, map[string]string{}
		params, _ := request.ParseQuery(header)
		for i := 0; i < len(params) && len(p.tags) <= xmlbody.MaxObjectTags; i++ {
			p.tags[params[i].Name] = params[i].Value
		}
	}
	return p.tags
}

func (a *asked) fact(key string, now time.Time) (value string, found bool) {
	switch key {
	case "s3:requestobjecttagkeys":
		return strings.Join(slices.Collect(maps.Keys(a.tags)), "\x00"), len(a.tags) > 0
	case "s3:object-lock-mode":
		value = a.mode
	case "s3:object-lock-legal-hold":
		value = a.hold
	case "s3:object-lock-retain-until-date":
		value = a.until
	case "s3:object-lock-remaining-retention-days":
		until, err := time.Parse(time.RFC3339, a.until)
		return itoa(int64(math.Ceil(float64(until.Unix()-now.Unix()) / (24 * 60 * 60)))), err == nil
	}
	if tag, isTag := strings.CutPrefix(key, access.RequestTagKey); isTag {
		value, found = a.tags[tag]
		return value, found
	}
	return value, value != ""
}

// assuming are the facts of a request, but for some that are those of another action. An empty one is absent.
type assuming struct {
	access.Facts
	instead map[string]string
}

// Fact implements access.Facts.
func (a assuming) Fact(key string) (string, bool) {
	if value, replaced := a.instead[key]; replaced {
		return value, value != ""
	}
	return a.Facts.Fact(key)
}

// Defers implements access.Deferring.
func (a assuming) Defers(key string) bool {
	later, ok := a.Facts.(access.Deferring)
	return ok && later.Defers(key)
}

// ofSource are the facts of the read that a copy stands for.
type ofSource struct {
	access.Facts
	object *objects.Object
	early  bool // the object is not known yet
}

// Fact implements access.Facts.
func (s ofSource) Fact(key string) (string, bool) {
	if strings.HasPrefix(key, access.ExistingTagKey) {
		return tagOf(s.object, key)
	}
	return s.Facts.Fact(key)
}

// Defers implements access.Deferring.
func (s ofSource) Defers(key string) bool {
	return s.early && strings.HasPrefix(key, access.ExistingTagKey)
}
