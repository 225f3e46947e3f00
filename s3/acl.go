package s3

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"weed/filer/objects"
	"weed/internal/bucket/acl"
	"weed/s3/access"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// What the ACL of a bucket and the ACL of an object can allow. No grant deletes a version.
var (
	bucketPermissions = map[request.Operation]acl.Permission{
		request.HeadBucket: acl.Read, request.ListObjects: acl.Read, request.ListObjectsV2: acl.Read, "ListObjectVersions": acl.Read, "ListMultipartUploads": acl.Read,
		request.PutObject: acl.Write, request.PostObject: acl.Write, request.CopyObject: acl.Write, request.DeleteObject: acl.Write, "DeleteObjects": acl.Write,
		"CreateMultipartUpload": acl.Write, request.UploadPart: acl.Write, request.UploadPartCopy: acl.Write, request.CompleteMultipartUpload: acl.Write,
		request.AbortMultipartUpload: acl.Write, "GetBucketAcl": acl.ReadList, "PutBucketAcl": acl.WriteList,
	}
	objectPermissions = map[request.Operation]acl.Permission{
		request.GetObject: acl.Read, request.HeadObject: acl.Read, "GetObjectAttributes": acl.Read,
		"GetObjectAcl": acl.ReadList, "PutObjectAcl": acl.WriteList, access.GrantToOthers: acl.WriteList,
	}
)

func (q *question) grantedByACL(who *access.Identity) bool {
	if q.in.Ownership == "" {
		return false
	}
	history := q.target() == access.History // which only a policy makes public
	caller := acl.Caller{Owner: q.in.Owner, NoPublic: q.in.public.IgnoreACLs || history}
	if who.Name != access.Anonymous {
		caller.Account = who.Account
	}
	if p := bucketPermissions[q.op]; p != "" {
		return (!history || p != acl.Write) && q.in.acl.Gives(caller, p)
	}
	if p := objectPermissions[q.op]; p != "" && q.object != nil && q.object.ACL != "" {
		caller.Owner = q.object.Owner
		return acl.Decode(q.object.ACL, q.object.Owner).Gives(caller, p)
	}
	return false
}

// mayChangeWithACL reports whether the object's ACL could still allow what was refused without it.
func (q *question) mayChangeWithACL(v verdict) bool {
	return q.in.Ownership != "" && !v.Denied() && objectPermissions[q.op] != ""
}

var grantFields = []struct {
	name       string
	permission acl.Permission
}{{"x-amz-grant-full-control", acl.FullControl}, {"x-amz-grant-read", acl.Read}, {"x-amz-grant-read-acp", acl.ReadList},
	{"x-amz-grant-write", acl.Write}, {"x-amz-grant-write-acp", acl.WriteList}}

// headerACL returns the list that the headers ask for, or nil.
func (c *call) headerACL(owner, bucketOwner string) (list acl.List, err error) {
	name := c.Get("x-amz-acl")
	for _, f := range grantFields {
		if value := c.Get(f.name); value != "" && name != "" {
			return nil, s3err.InvalidRequest.Because("Specifying both Canned ACLs and Header Grants is not allowed.")
		} else if value != "" {
			grants, ok := acl.ReadGrantees(value, f.permission)
			if list = append(list, grants...); !ok || len(list) > acl.MaxGrants {
				return nil, badArgument(f.name, f.name+` is a list of id="USER" and uri="GROUP", with at most 100 grants in all`)
			}
		}
	}
	if name == "" {
		return c.server.bound(list), nil
	}
	list, ok := acl.Canned(name, owner, bucketOwner)
	if !ok {
		return nil, s3err.InvalidArgument.With("ArgumentName", "x-amz-acl").With("ArgumentValue", name)
	}
	return list, nil
}

// storedACL checks a list for an object or the bucket, and returns what is to be stored. publicOp is what public-read would allow.
func (c *call) storedACL(list acl.List, owner string, publicOp request.Operation) (string, error) {
	others := list.Beyond(owner, c.in.Owner)
	switch {
	case list.IsPublic() && c.in.public.BlockACLs:
		return "", s3err.AccessDenied.Because("The bucket's public access block refuses public ACLs.")
	case c.in.Ownership != "":
		return list.Encode(owner), nil
	case len(others) == 0:
		return "", nil
	case slices.Equal(others, acl.List{{Group: acl.AllUsers, Permission: acl.Read}}) && access.Allowed(c.server.keys.Of(""), c.in.policy, publicOp, c.Bucket, c.Key):
		return "", nil // applications send public-read with every upload, and here it grants nothing new
	}
	return "", s3err.AccessControlListNotSupported.For("in weed shell, s3.bucket.access -public %s makes all its objects public, and -acls=on enables ACLs", c.Bucket)
}

// describeACL gives a new object its owner and its list.
func (c *call) describeACL(o *objects.Object) error {
	if c.in.Ownership == acl.OwnerPreferred && c.Get("x-amz-acl") == "bucket-owner-full-control" {
		o.Owner = c.in.Owner
	}
	list, err := c.headerACL(o.Owner, c.in.Owner)
	if list != nil {
		o.ACL, err = c.storedACL(list, o.Owner, request.GetObject)
	}
	return err
}

// describeBucketACL gives a new bucket its ownership and its list.
func (c *call) describeBucketACL(b *objects.Bucket) error {
	switch mode := c.Get("x-amz-object-ownership"); mode {
	case acl.OwnerEnforced:
	case "":
		b.Ownership = c.server.ownership
	case acl.ObjectWriter, acl.OwnerPreferred:
		b.Ownership = strings.Clone(mode)
	default:
		return s3err.InvalidArgument.Because("Invalid x-amz-object-ownership header: %s", mode).With("ArgumentName", "x-amz-object-ownership")
	}
	list, err := c.headerACL(b.Owner, b.Owner)
	switch {
	case err != nil || len(list.Beyond(b.Owner)) == 0:
		return err
	case b.Ownership == "":
		return s3err.InvalidBucketACLWithObjectOwnership
	}
	b.Settings[settingACL] = list.Encode(b.Owner)
	return nil
}

// ownerOf returns the owner of an object as an ACL shows it. Without ACLs the bucket's owner owns everything.
func (b *bucket) ownerOf(o *objects.Object) string {
	if b.Ownership == "" {
		return b.Owner
	}
	return cmp.Or(o.Owner, b.Owner)
}

func (c *call) getACL() error {
	owner, stored := c.in.Owner, c.in.Settings[settingACL]
	if c.Key != "" {
		o, err := c.head()
		if err != nil {
			return err
		}
		c.showVersion(o)
		owner, stored = c.in.ownerOf(o), o.ACL
	}
	if c.in.Ownership == "" {
		stored = ""
	}
	return c.xml(xmlbody.AppendGrants(nil, ownerOf(c.server.shownID(owner)), withIDs(acl.Decode(stored, owner), c.server.shownID)))
}

// askedACL returns the list of a request that sets one, from its headers or its body.
func (c *call) askedACL(owner string) (acl.List, error) {
	list, err := c.headerACL(owner, c.in.Owner)
	if hasBody := len(c.document.body.Bytes) > 0; err != nil || list != nil && !hasBody {
		return list, err
	} else if list != nil {
		return nil, s3err.UnexpectedContent.Detail("give an ACL in the headers or in the body, not in both")
	} else if !hasBody {
		return nil, s3err.MissingSecurityHeader.With("MissingHeaderName", "x-amz-acl")
	}
	c.document.text.Reset(c.document.body.Bytes) // a change is planned again after a conflict
	return parse(c, func(r io.Reader) (acl.List, error) {
		named, list, err := xmlbody.ReadACL(r)
		if err == nil && named != "" && named != owner && named != c.server.shownID(owner) {
			err = s3err.AccessDenied.For("an ACL can't change the owner, which is %s", owner)
		}
		return c.server.bound(list), err
	})
}

func (c *call) putBucketACL() error {
	list, err := c.askedACL(c.in.Owner)
	if err != nil {
		return err
	}
	stored, err := c.storedACL(list, c.in.Owner, request.ListObjectsV2)
	if err != nil || c.in.Ownership == "" {
		return err
	}
	if err := c.permitACL(list.Beyond(c.in.Owner)); err != nil {
		return err
	}
	return c.configure(settingACL, stored, http.StatusOK)
}

func (c *call) putObjectACL() error {
	err := c.changeVersionIf(objects.Overrides{}, func(o *objects.Object) error {
		list, err := c.askedACL(c.in.ownerOf(o))
		if err == nil {
			o.ACL, err = c.storedACL(list, c.in.ownerOf(o), request.GetObject)
		}
		if err != nil {
			return err
		}
		return c.permitACL(c.in.shared(o))
	})
	if errors.Is(err, objects.ErrNoKey) {
		return c.hide(nil, err)
	}
	return err
}

func (c *call) getOwnership() error {
	if c.in.Settings[settingNoOwnership] != "" {
		return s3err.OwnershipControlsNotFound.With("BucketName", c.Bucket)
	}
	return c.xml(xmlbody.AppendNested(nil, cmp.Or(c.in.Ownership, acl.OwnerEnforced), "OwnershipControls", "Rule", "ObjectOwnership"))
}

func (c *call) putOwnership() error {
	mode, err := parse(c, xmlbody.ReadOwnership)
	if err != nil {
		return err
	}
	if mode == acl.OwnerEnforced {
		// As in AWS. The list would take effect again when somebody enables ACLs.
		if mode = ""; len(c.in.acl.Beyond(c.in.Owner)) > 0 {
			return s3err.InvalidBucketACLWithObjectOwnership
		}
	}
	return c.server.edit(c.ctx, c.Bucket, func(b *objects.Bucket) {
		b.Ownership = mode
		delete(b.Settings, settingNoOwnership)
	})
}

// deleteOwnership forgets the setting, as Terraform does before it deletes a bucket. The mode stays: AWS would enable ACLs.
func (c *call) deleteOwnership() error {
	return c.configure(settingNoOwnership, "true", http.StatusNoContent)
}
