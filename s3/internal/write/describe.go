// Package write reads what the writes of objects and of multipart uploads have in common: the description of the new object, the size of
// its content or the source of a copy, and the conditions. It checks the rights for them, and stores nothing.
package write

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"weed/filer/objects"
	"weed/internal/bucket/acl"
	"weed/internal/bucket/sse"
	"weed/internal/http/field"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/internal/grants"
	"weed/s3/internal/settings"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/signature"
	"weed/s3/xmlbody"
)

const (
	// MaxBytes is the most content of one request. A larger object is uploaded in parts.
	MaxBytes = 5 << 30

	maxMetadataBytes = 2 << 10
	defaultType      = "binary/octet-stream"
)

// A Preparer prepares the writes of one gateway.
type Preparer struct {
	Buckets  *objects.Buckets
	Settings *settings.Cache
	ACLs     *grants.Translator

	CopyBytes   int64 // the most that is copied in one piece
	LargeCopies bool  // CopyObject may copy more, in parts
}

// BodySize returns the length of a content that is to be stored.
func BodySize(c *call.Request) (int64, error) {
	size := c.Body.Size()
	switch {
	case size < 0:
		return 0, s3err.MissingContentLength
	case size > MaxBytes:
		return 0, s3err.EntityTooLarge.For("one upload or part has at most 5 GiB, and a larger object needs a multipart upload").
			With("ProposedSize", strconv.FormatInt(size, 10)).With("MaxSizeAllowed", strconv.FormatInt(MaxBytes, 10))
	}
	return size, nil
}

// Describe is Draft for a write whose headers say everything about the object. It also checks the rights.
func (p *Preparer) Describe(c *call.Request) (*objects.Object, error) {
	o, err := p.Draft(c)
	if err != nil {
		return nil, err
	}
	return o, c.Rights.PermitWrite(c.Op, o)
}

// Draft returns the object that the headers describe. The caller must pass the final description to Rights.PermitWrite.
func (p *Preparer) Draft(c *call.Request) (o *objects.Object, err error) {
	o = &objects.Object{Key: c.Key, Owner: c.Who.Account, Headers: make(map[string]string, 1)}
	if err := cmp.Or(describeMetadata(c, o), describeHeaders(c, o)); err != nil {
		return nil, err
	}
	if class := c.Get("x-amz-storage-class"); class != arg.StandardClass {
		o.StorageClass = class
	}
	if o.Tags, err = readTags(c.Get("x-amz-tagging")); err != nil {
		return nil, err
	}
	if o.Lock, err = readLock(c); err != nil {
		return nil, err
	}
	o.HoldOff = c.Get(arg.LockHold) == "OFF"
	if o.Encryption, err = readEncryption(c); err != nil {
		return nil, err
	}
	return o, p.describeACL(c, o)
}

// describeMetadata reads the user's metadata.
func describeMetadata(c *call.Request, o *objects.Object) error {
	size := 0
	for i := range c.Fields {
		f := &c.Fields[i]
		if len(f.Name) <= len(arg.MetaPrefix) || !strings.EqualFold(f.Name[:len(arg.MetaPrefix)], arg.MetaPrefix) {
			continue
		}
		if !field.Valid(f.Name, f.Value) {
			return arg.InvalidHeader(f.Name)
		}
		if o.Metadata == nil {
			o.Metadata = make(map[string]string)
		}
		o.Metadata[strings.ToLower(f.Name[len(arg.MetaPrefix):])] = f.Value
		size += len(f.Name) - len(arg.MetaPrefix) + len(f.Value)
	}
	if size > maxMetadataBytes {
		return s3err.MetadataTooLarge.For("names and values together have at most %d bytes", maxMetadataBytes).
			With("Size", strconv.Itoa(size)).With("MaxSizeAllowed", strconv.FormatInt(maxMetadataBytes, 10))
	}
	return nil
}

// describeHeaders reads the headers that a read responds with. An empty header counts as absent.
func describeHeaders(c *call.Request, o *objects.Object) error {
	o.Headers["Content-Type"] = defaultType
	for _, name := range arg.StoredHeaders {
		value := c.Get(name)
		if name == "Content-Encoding" {
			value = signature.StoredEncoding(value)
		}
		if !field.ValidValue(value) {
			return arg.InvalidHeader(name)
		}
		if value != "" {
			o.Headers[name] = value
		}
	}
	if to := c.Get(arg.Redirect); to != "" {
		if !strings.HasPrefix(to, "/") && !strings.HasPrefix(to, "http://") && !strings.HasPrefix(to, "https://") || !field.ValidValue(to) {
			return s3err.InvalidRedirectLocation
		}
		o.Headers[arg.Redirect] = to
	}
	return nil
}

// describeACL gives a new object its owner and its list.
func (p *Preparer) describeACL(c *call.Request, o *objects.Object) error {
	if c.In.Ownership == acl.OwnerPreferred && c.Get("x-amz-acl") == "bucket-owner-full-control" {
		o.Owner = c.In.Owner
	}
	list, err := p.ACLs.FromHeaders(c, o.Owner, c.In.Owner)
	if list != nil {
		o.ACL, err = p.ACLs.Stored(c, list, o.Owner, request.GetObject)
	}
	return err
}

// readTags reads x-amz-tagging, which is written like a query.
func readTags(value string) (map[string]string, error) {
	params, err := request.ParseQuery(value)
	if err != nil {
		return nil, badTagging()
	}
	tags := make([]xmlbody.Tag, len(params))
	for i, p := range params {
		tags[i] = xmlbody.Tag{Key: p.Name, Value: p.Value}
	}
	kept := arg.TagMap(tags)
	if _, nameless := kept[""]; nameless || len(kept) < len(tags) {
		return nil, badTagging()
	}
	return kept, xmlbody.CheckTags(tags, xmlbody.MaxObjectTags)
}

func badTagging() error {
	return s3err.InvalidArgument.Because("The header 'x-amz-tagging' shall be encoded as UTF-8 then URLEncoded URL query parameters without tag name duplicates.").
		With("ArgumentName", "x-amz-tagging")
}

// readLock returns the lock that the headers of a write ask for.
func readLock(c *call.Request) (lock objects.Lock, err error) {
	mode, until, hold := c.Get(arg.LockMode), c.Get(arg.LockUntil), c.Get(arg.LockHold)
	switch {
	case hold != "" && hold != "ON" && hold != "OFF":
		return lock, arg.Invalid(arg.LockHold, "Legal Hold must be either of 'ON' or 'OFF'")
	case (mode == "") != (until == ""):
		return lock, arg.Invalid(arg.LockUntil, arg.LockUntil+" and "+arg.LockMode+" must both be supplied.")
	}
	if lock.Hold = hold == "ON"; mode == "" {
		return lock, nil
	}
	date, err := time.Parse(time.RFC3339, until)
	if err != nil || date.UTC().Year() > 9999 {
		return lock, arg.Invalid(arg.LockUntil, "The retain until date must be provided in ISO 8601 format").With("ArgumentValue", until)
	}
	if lock.Until, err = RetainUntil(c, date); err == nil && !xmlbody.IsMode(mode) {
		err = arg.Invalid(arg.LockMode, "Unknown wormMode directive.")
	}
	lock.Mode = strings.Clone(mode)
	return lock, err
}

// RetainUntil checks the end of a retention. It keeps milliseconds, as responses do: a client may send back what it has read.
func RetainUntil(c *call.Request, date time.Time) (time.Time, error) {
	if !date.After(c.Clock.Trusted(c.Now)) {
		return date, arg.Invalid(arg.LockUntil, "The retain until date must be in the future!")
	}
	return time.UnixMilli(date.UnixMilli()), nil
}

// readEncryption returns the encryption that a write asks for.
func readEncryption(c *call.Request) (sse.Choice, error) {
	customer, err := c.CustomerKey(&arg.OwnKey)
	algorithm, id := c.Get(arg.Encryption), c.Get(arg.KMSKeyID)
	switch mode := sse.ModeOf(algorithm); {
	case err != nil:
		return sse.Choice{}, err
	case customer != nil && algorithm != "":
		err = arg.Invalid(arg.Encryption, "Server Side Encryption with Customer provided key is incompatible with the encryption method specified")
	case mode == sse.None && algorithm != "":
		err = arg.Invalid(arg.Encryption, "The encryption method specified is not supported: use AES256 or aws:kms")
	case mode != sse.KMS && (id != "" || c.Get(arg.KMSContext) != ""):
		err = arg.Invalid(arg.Encryption, "A key id or an encryption context needs x-amz-server-side-encryption: aws:kms")
	case customer != nil:
		return sse.Choice{Mode: sse.Customer, Customer: customer}, nil
	case mode == sse.KMS:
		bucketKey := c.Get(arg.BucketKey)
		return sse.NamedKey(strings.Clone(id), strings.EqualFold(bucketKey, "true") || bucketKey == "" && c.In.Encryption.BucketKey), nil
	default:
		return sse.Choice{Mode: mode}, nil
	}
	return sse.Choice{}, err
}
