package rights

import (
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"weed/filer/objects"
	"weed/internal/bucket/sse"
	"weed/s3/access"
	"weed/s3/internal/arg"
	"weed/s3/request"
	"weed/s3/signature"
	"weed/s3/xmlbody"
)

// LateFacts says which facts a handler learns after the request was admitted.
type LateFacts byte

// The facts that come late.
const (
	OfObject LateFacts = 1 << iota // its tags and its ACL
	OfBody                         // the tags or the lock that a document or a form asks for
)

// Asked is what a request wants an object or a bucket to have.
type Asked struct {
	Tags        map[string]string
	Mode, Until string // of a retention
	Hold        string
	Region      string // of a new bucket
}

// requestFacts gives policies the values of their condition keys for one attempt.
type requestFacts struct {
	*Attempt
	ctx     context.Context
	buckets *objects.Buckets // for the headers that an upload has kept

	deferring   LateFacts       // not known yet; set only while Admit or Refusal asks
	provisional bool            // the admission depends on a late fact
	undecided   error           // the store has failed to give a fact that a policy needs
	subject     *objects.Object // whose tags and ACL count; nil until Confirm
	asked       *Asked          // by the body; nil until the handler has read it
	source      *request.Source // of a copy; nil if it is what the header says
	tagging     parsedTagging
}

const (
	locationKey = "s3:locationconstraint"
	creationKey = "s3:objectcreationoperation"
	ifMatchKey  = "s3:if-match"
)

// Defers implements access.Deferring.
func (r *requestFacts) Defers(key string) bool {
	source := OfBody
	if strings.HasPrefix(key, access.ExistingTagKey) {
		source = OfObject
	}
	if r.deferring&source == 0 || (r.Op == request.CreateBucket) != (key == locationKey) {
		return false
	}
	r.provisional = true
	return true
}

// Fact implements access.Facts.
func (r *requestFacts) Fact(key string) (value string, found bool) {
	switch key {
	case "aws:sourceip":
		addr := r.Client.Addr
		return addr.String(), addr.IsValid()
	case "aws:securetransport":
		return strconv.FormatBool(r.Client.HTTPS), true
	case "aws:referer":
		return r.Lookup("referer")
	case "aws:useragent":
		return r.Lookup("user-agent")
	case "aws:currenttime", "aws:epochtime":
		return strconv.FormatInt(r.Now.Unix(), 10), true
	case "s3:tlsversion":
		if r.TLS == nil {
			return "", false
		}
		return strings.CutPrefix(tls.VersionName(r.TLS.ConnectionState().Version), "TLS ")
	case "s3:authtype", "s3:signatureversion", "s3:signatureage", "s3:x-amz-content-sha256":
		return r.signatureFact(key)
	case creationKey: // false for the steps of an upload that take no condition
		return strconv.FormatBool(r.Op != "CreateMultipartUpload" && r.Op != request.UploadPart && r.Op != request.UploadPartCopy), r.writes()
	}
	if !r.actsOn(key) {
		return "", false
	}
	switch key {
	case "s3:prefix", "s3:delimiter":
		return r.Params.Lookup(key[len("s3:"):])
	case "s3:max-keys":
		n, err := arg.Number(r.Params, "max-keys", math.MaxInt32, -1) // as the listing reads it
		return strconv.Itoa(n), err == nil && n >= 0
	case "s3:" + arg.Encryption, "s3:" + arg.KMSKeyID, "s3:" + arg.CustomerAlgorithm:
		value = r.askedEncryption(key[len("s3:"):])
		return value, value != ""
	case "s3:x-amz-copy-source":
		from, err := r.copySource() // a source has many spellings, and a policy names one
		return from.Bucket + "/" + from.Key, err == nil
	}
	switch name := strings.TrimPrefix(key, "s3:"); {
	case strings.HasPrefix(key, access.ExistingTagKey):
		return tagOf(r.subject, key)
	case strings.HasPrefix(name, "x-amz-"), strings.HasPrefix(name, "if-"):
		value = r.Get(name)
		return value, value != ""
	}
	return r.askedFor().fact(key, r.Now)
}

func (r *requestFacts) copySource() (request.Source, error) {
	if r.source != nil {
		return *r.source, nil
	}
	return request.CopySource(r.Get(arg.CopySource))
}

func (r *requestFacts) signatureFact(key string) (value string, found bool) {
	if r.Signer == "" {
		return "", false
	}
	switch d := signature.Describe(&r.Call, r.Now); key {
	case "s3:authtype":
		return d.AuthType, true
	case "s3:signatureversion":
		return d.Version, true
	case "s3:x-amz-content-sha256":
		if value = r.Get(key[len("s3:"):]); value == "" || d.Version == "AWS" || d.HasAge { // only version 4 in a header surely signs the content
			value = "UNSIGNED-PAYLOAD"
		}
		return value, true
	default:
		return strconv.FormatInt(d.Age.Milliseconds(), 10), d.HasAge
	}
}

// actsOn reports whether the operation acts on the header or parameter of a condition key. If not, the fact is absent, as in AWS.
// Otherwise a statement for s3:* that allows one prefix would allow every GetObject with that parameter.
func (r *requestFacts) actsOn(key string) bool {
	name := strings.TrimPrefix(key, "s3:")
	switch {
	case isOfListing(key):
		return r.lists() || r.Op == request.ListBuckets
	case name == "x-amz-copy-source", name == "x-amz-metadata-directive":
		return r.Op == request.CopyObject || r.Op == request.UploadPartCopy
	case name == "x-amz-object-ownership":
		return r.Op == request.CreateBucket
	case name == "x-amz-acl", strings.HasPrefix(name, "x-amz-grant-"):
		return r.writes() || r.Op == "PutObjectAcl" || r.Op == "PutBucketAcl" || r.Op == request.CreateBucket
	case name == arg.CustomerAlgorithm, strings.HasPrefix(name, "if-"):
		return r.writes() || r.Op == request.GetObject || r.Op == request.HeadObject || r.Op == request.DeleteObject && name == "if-match" ||
			r.Op == "GetObjectAttributes" && name == arg.CustomerAlgorithm
	case strings.HasPrefix(key, access.ExistingTagKey):
		return true
	}
	return r.writes() || r.asked != nil && !strings.HasPrefix(name, "x-amz-")
}

// lists reports whether the operation lists the keys of a bucket.
func (r *requestFacts) lists() bool {
	return r.Op == request.ListObjects || r.Op == request.ListObjectsV2 || r.Op == "ListObjectVersions" || r.Op == "ListMultipartUploads"
}

// writes reports whether the operation is a step towards a new object.
func (r *requestFacts) writes() bool {
	switch r.Op {
	case request.PutObject, request.PostObject, request.CopyObject, "CreateMultipartUpload", request.UploadPart, request.UploadPartCopy, request.CompleteMultipartUpload:
		return true
	default:
		return false
	}
}

// askedEncryption returns one of the arg.UploadHeaders as a policy sees it.
func (r *requestFacts) askedEncryption(name string) string {
	if r.Op != request.UploadPart && r.Op != request.UploadPartCopy && r.Op != request.CompleteMultipartUpload {
		return r.Get(name)
	}
	upload, err := r.buckets.Upload(r.ctx, r.Bucket, r.Key, arg.UploadID(r.Params))
	if err == nil {
		return upload.Headers[name]
	}
	if !errors.Is(err, objects.ErrNoUpload) {
		r.undecided = err
		return ""
	}
	// A completion may be repeated after its upload is gone. No request can write to that upload any more.
	o, err := r.buckets.Head(r.ctx, r.Bucket, r.Key)
	switch {
	case err != nil:
	case name == arg.Encryption:
		return o.Encryption.Mode.Algorithm()
	case name == arg.KMSKeyID:
		return o.Encryption.Key
	case o.Encryption.Mode == sse.Customer:
		return "AES256"
	}
	return ""
}

func tagOf(o *objects.Object, key string) (value string, found bool) {
	if o != nil {
		value, found = o.Tags[key[len(access.ExistingTagKey):]]
	}
	return value, found
}

// askedFor returns what the body asks for, if the handler has read it, or else what the headers ask for.
func (r *requestFacts) askedFor() *Asked {
	if r.asked != nil {
		return r.asked
	}
	return &Asked{Tags: r.tagging.of(r.Get("x-amz-tagging")), Mode: r.Get(arg.LockMode), Until: r.Get(arg.LockUntil), Hold: r.Get(arg.LockHold)}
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

func (a *Asked) fact(key string, now time.Time) (value string, found bool) {
	switch key {
	case "s3:requestobjecttagkeys":
		return strings.Join(slices.Collect(maps.Keys(a.Tags)), "\x00"), len(a.Tags) > 0
	case locationKey:
		value = a.Region
	case "s3:object-lock-mode":
		value = a.Mode
	case "s3:object-lock-legal-hold":
		value = a.Hold
	case "s3:object-lock-retain-until-date":
		value = a.Until
	case "s3:object-lock-remaining-retention-days":
		until, err := time.Parse(time.RFC3339, a.Until)
		return strconv.FormatInt(int64(math.Ceil(float64(until.Unix()-now.Unix())/(24*60*60))), 10), err == nil
	}
	if tag, isTag := strings.CutPrefix(key, access.RequestTagKey); isTag {
		value, found = a.Tags[tag]
		return value, found
	}
	return value, value != ""
}

// assuming are the facts of a request, with some values replaced. An empty value means that the fact is absent.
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

// ofSource are the facts of a request, with the tags of another object than its own, such as a copy's source.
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
