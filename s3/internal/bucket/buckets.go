package bucket

import (
	"errors"
	"net/http"
	"strings"

	"weed/filer/objects"
	"weed/internal/bucket/acl"
	"weed/s3/access"
	"weed/s3/internal/call"
	"weed/s3/internal/rights"
	"weed/s3/internal/settings"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

func (h *Handlers) createBucket(c *call.Request) error {
	if err := request.CheckBucketName(c.Bucket); err != nil {
		return err
	}
	asked, err := call.Parse(c, xmlbody.ReadBucketConfig)
	if err != nil {
		return err
	}
	c.Rights.BodyAsks(rights.Asked{Region: asked.Region})
	if err := c.Rights.Confirm(nil); err != nil {
		return err
	}
	next := objects.Bucket{Owner: c.Who.Account, Settings: map[string]string{}}
	if asked.Region != "" {
		if !settings.IsRegion(asked.Region) {
			return s3err.InvalidLocationConstraint.For("a region has at most 64 letters, digits and hyphens").With("LocationConstraint", asked.Region)
		}
		next.Settings[settings.Region] = asked.Region
	}
	if len(asked.Tags) > 0 {
		next.Settings[settings.Tags] = settings.Encode(asked.Tags)
	}
	if text := c.Get("x-amz-bucket-object-lock-enabled"); strings.EqualFold(text, "true") {
		next.Versioning, next.Locking.Enabled = objects.Enabled, true
	} else if text != "" && !strings.EqualFold(text, "false") {
		return s3err.InvalidArgument.Because("x-amz-bucket-object-lock-enabled is true or false").With("ArgumentName", "x-amz-bucket-object-lock-enabled")
	}
	if err := h.describeBucketACL(c, &next); err != nil {
		return err
	}
	if err := c.Rights.PermitSettings(&next, h.Ownership); err != nil {
		return err
	}
	there, err := h.Create(c.Ctx, c.Bucket, next)
	switch {
	case errors.Is(err, objects.ErrBucketExists) && access.NameOf(there.Owner) == access.NameOf(c.Who.Account): // also after its key was replaced
		if !isRepeated(&settings.Bucket{Bucket: next}, &settings.Bucket{Bucket: *there}) {
			return s3err.BucketAlreadyOwnedByYou.With("BucketName", c.Bucket)
		}
	case errors.Is(err, objects.ErrBucketExists):
		return s3err.BucketAlreadyExists.With("BucketName", c.Bucket)
	case errors.Is(err, objects.ErrInTree):
		return s3err.BucketAlreadyExists.Because("%v", err)
	case err != nil:
		return err
	}
	c.Reply.Set("Location", c.Prefix+"/"+c.Bucket)
	c.Reply.Set("x-amz-bucket-arn", arnPrefix+c.Bucket)
	return nil
}

// describeBucketACL gives a new bucket its ownership and its list.
func (h *Handlers) describeBucketACL(c *call.Request, b *objects.Bucket) error {
	switch mode := c.Get("x-amz-object-ownership"); mode {
	case acl.OwnerEnforced:
	case "":
		b.Ownership = h.Ownership
	case acl.ObjectWriter, acl.OwnerPreferred:
		b.Ownership = strings.Clone(mode)
	default:
		return s3err.InvalidArgument.Because("Invalid x-amz-object-ownership header: %s", mode).With("ArgumentName", "x-amz-object-ownership")
	}
	list, err := h.ACLs.FromHeaders(c, b.Owner, b.Owner)
	switch {
	case err != nil || len(list.Beyond(b.Owner)) == 0, b.Ownership == "" && h.ACLs.Ignores(c):
		return err
	case b.Ownership == "":
		return s3err.InvalidBucketACLWithObjectOwnership
	}
	b.Settings[settings.ACL] = list.Encode(b.Owner)
	return nil
}

// isRepeated reports whether the owner's request for a bucket that exists succeeds. In AWS it does in us-east-1 only, and programs
// rely on that. The bucket stays as it is, so the request must not ask for other tags or grants, or for locks that it lacks.
func isRepeated(asked, there *settings.Bucket) bool {
	tags := asked.Settings[settings.Tags]
	return asked.Region() == settings.DefaultRegion && there.Region() == settings.DefaultRegion && (tags == "" || tags == there.Settings[settings.Tags]) &&
		(!asked.Locking.Enabled || there.Locking.Enabled) && (asked.Settings[settings.ACL] == "" || asked.Settings[settings.ACL] == there.Settings[settings.ACL])
}

// arnPrefix turns a bucket's name into its ARN.
const arnPrefix = "arn:aws:s3:::"

func headBucket(c *call.Request) error {
	c.Reply.Set("x-amz-bucket-region", c.In.Region())
	c.Reply.Set("x-amz-bucket-arn", arnPrefix+c.Bucket)
	return nil
}

func getBucketLocation(c *call.Request) error {
	return c.Reply.XML(xmlbody.AppendLocation(nil, c.In.Region()))
}

func (h *Handlers) deleteBucket(c *call.Request) error {
	if err := h.Buckets.RemoveBucket(c.Ctx, c.Bucket); errors.Is(err, objects.ErrBucketNotEmpty) && c.In.Versioning != objects.Unversioned {
		return s3err.BucketNotEmpty.Because("The bucket you tried to delete is not empty. You must delete all versions in the bucket.")
	} else if err != nil {
		return err
	}
	return c.Reply.Status(http.StatusNoContent)
}
