// Package grants translates ACLs between their form in S3 requests and responses, and their stored form.
package grants

import (
	"io"
	"slices"

	"weed/internal/bucket/acl"
	"weed/s3/access"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/internal/reply"
	"weed/s3/keyring"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// A Translator translates the ACLs of one gateway.
type Translator struct {
	Ring      *keyring.Ring           // has the ids of users; nil if every id is a name
	Anonymous func() *access.Identity // returns the identity of unsigned requests
	// IgnoresCanned accepts x-amz-acl for a new object or bucket where ACLs are disabled.
	IgnoresCanned bool
}

// Ignores reports whether a request succeeds without its ACL where ACLs are disabled. A request that only sets an ACL never does.
func (t *Translator) Ignores(c *call.Request) bool {
	return t.IgnoresCanned && c.Get("x-amz-acl") != "" && c.Op != "PutObjectAcl" && c.Op != "PutBucketAcl"
}

// FromHeaders returns the list that the headers ask for, or nil.
func (t *Translator) FromHeaders(c *call.Request, owner, bucketOwner string) (list acl.List, err error) {
	name := c.Get("x-amz-acl")
	for _, f := range arg.GrantHeaders {
		if value := c.Get(f.Name); value != "" && name != "" {
			return nil, s3err.InvalidRequest.Because("Specifying both Canned ACLs and Header Grants is not allowed.")
		} else if value != "" {
			grants, ok := acl.ReadGrantees(value, f.Permission)
			if list = append(list, grants...); !ok || len(list) > acl.MaxGrants {
				return nil, arg.Invalid(f.Name, f.Name+` is a list of id="USER" and uri="GROUP", with at most 100 grants in all`)
			}
		}
	}
	if name == "" {
		return t.bound(list), nil
	}
	list, ok := acl.Canned(name, owner, bucketOwner)
	if !ok {
		return nil, s3err.InvalidArgument.With("ArgumentName", "x-amz-acl").With("ArgumentValue", name)
	}
	return list, nil
}

// FromRequest returns the list of a request that sets one, from its headers or its body.
func (t *Translator) FromRequest(c *call.Request, owner string) (acl.List, error) {
	list, err := t.FromHeaders(c, owner, c.In.Owner)
	if hasBody := len(c.Document.Text) > 0; err != nil || list != nil && !hasBody {
		return list, err
	} else if list != nil {
		return nil, s3err.UnexpectedContent.Detail("give an ACL in the headers or in the body, not in both")
	} else if !hasBody {
		return nil, s3err.MissingSecurityHeader.With("MissingHeaderName", "x-amz-acl")
	}
	return call.Parse(c, func(r io.Reader) (acl.List, error) {
		named, list, err := xmlbody.ReadACL(r)
		if err == nil && named != "" && named != owner && named != t.shownID(owner) {
			err = s3err.AccessDenied.For("an ACL can't change the owner, which is %s", owner)
		}
		return t.bound(list), err
	})
}

// Stored checks a list for an object or the bucket, and returns its stored form. publicOp is what public-read would allow.
func (t *Translator) Stored(c *call.Request, list acl.List, owner string, publicOp request.Operation) (string, error) {
	others := list.Beyond(owner, c.In.Owner)
	switch {
	case list.IsPublic() && c.In.Public.BlockACLs:
		return "", s3err.AccessDenied.Because("The bucket's public access block refuses public ACLs.")
	case c.In.Ownership != "":
		return list.Encode(owner), nil
	case len(others) == 0, t.Ignores(c): // nothing is stored, so enabling ACLs later opens nothing
		return "", nil
	case slices.Equal(others, acl.List{{Group: acl.AllUsers, Permission: acl.Read}}) && access.Allowed(t.Anonymous(), c.In.Policy, publicOp, c.Bucket, c.Key):
		return "", nil // applications send public-read with every upload, and here it grants nothing new
	}
	return "", s3err.AccessControlListNotSupported.For("in weed shell, s3.bucket.access -public %s makes all its objects public, and -acls=on enables ACLs", c.Bucket)
}

// Show responds with a stored list. Without ACLs in the bucket, the owner has full control, whatever is stored.
func (t *Translator) Show(c *call.Request, owner, stored string) error {
	if c.In.Ownership == "" {
		stored = ""
	}
	return c.Reply.XML(xmlbody.AppendGrants(nil, reply.Owner(t.shownID(owner)), withIDs(acl.Decode(stored, owner), t.shownID)))
}

// bound returns a client's list as it is stored. A grant to a name goes to whoever has that name now.
func (t *Translator) bound(list acl.List) acl.List {
	if t.Ring != nil {
		return withIDs(list, t.Ring.Grantee)
	}
	return list
}

// shownID returns a stored id as an ACL shows it.
func (t *Translator) shownID(id string) string {
	if t.Ring != nil {
		return t.Ring.ShownGrantee(id)
	}
	return id
}

func withIDs(list acl.List, replace func(id string) string) acl.List {
	list = slices.Clone(list)
	for i := range list {
		if list[i].ID != "" {
			list[i].ID = replace(list[i].ID)
		}
	}
	return list
}
