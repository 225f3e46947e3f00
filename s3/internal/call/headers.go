package call

import (
	"cmp"
	"net/url"

	"weed/filer/objects"
	"weed/internal/bucket/lifecycle"
	"weed/internal/bucket/sse"
	"weed/internal/http/httprange"
	"weed/s3/internal/arg"
	"weed/s3/request"
)

// This file sets the headers about an object that depend on the bucket's settings or on the request.

// ShowVersion names the version of an object, unless the bucket never had versioning.
func (c *Request) ShowVersion(o *objects.Object) {
	if o.VersionID != "" || c.In.Versioning != objects.Unversioned {
		c.Reply.Set("x-amz-version-id", o.Version())
	}
}

// ShowMarker names a delete marker.
func (c *Request) ShowMarker(marker *objects.Object) {
	c.Reply.Set("x-amz-delete-marker", "true")
	c.ShowVersion(marker)
}

// ShowWritten sets the headers of every response to a write of an object.
func (c *Request) ShowWritten(o *objects.Object) {
	if o.Version() != objects.NullVersion { // S3 names no version while versioning is suspended
		c.ShowVersion(o)
	}
	c.ShowExpiration(o)
	c.ShowEncryption(o.Encryption)
}

// ShowExpiration says when a rule expires the current object.
func (c *Request) ShowExpiration(o *objects.Object) {
	if c.In.Rules == nil || !o.IsCurrent() {
		return
	}
	if due := c.In.Schedule.Current(&lifecycle.Object{Key: o.Key, Size: o.Size, Tags: o.Tags}, o.Modified); !due.At.IsZero() {
		c.Reply.Set("x-amz-expiration", `expiry-date="`+string(httprange.AppendDate(nil, due.At.Unix()))+`", rule-id="`+url.PathEscape(due.Rule)+`"`)
	}
}

// ShowEncryption names the encryption of an object.
func (c *Request) ShowEncryption(e sse.Choice) {
	switch e.Mode {
	case sse.None:
	case sse.Customer:
		c.Reply.Set(arg.OwnKey.Algorithm, "AES256")
		if sum := c.Get(arg.OwnKey.MD5); sum != "" {
			c.Reply.Set(arg.OwnKey.MD5, sum)
		}
	case sse.KMS:
		if c.Reply.Set(arg.KMSKeyID, cmp.Or(e.KeyID, e.Key)); e.BucketKey {
			c.Reply.Set(arg.BucketKey, "true")
		}
		// As in AWS, only the response to the write that has named a context shows it.
		if context := c.Get(arg.KMSContext); context != "" && (c.Op == request.PutObject || c.Op == request.CopyObject || c.Op == "CreateMultipartUpload") {
			c.Reply.Set(arg.KMSContext, context)
		}
		fallthrough
	case sse.S3:
		c.Reply.Set(arg.Encryption, e.Mode.Algorithm())
	}
}
