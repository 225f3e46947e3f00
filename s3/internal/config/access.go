package config

import (
	"cmp"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"

	"weed/filer/objects"
	"weed/internal/bucket/acl"
	"weed/s3/access"
	"weed/s3/internal/call"
	"weed/s3/internal/settings"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// accessOperations returns the operations on the settings that decide who may use the bucket.
func (h *Handlers) accessOperations() call.Operations {
	return call.Operations{
		"GetBucketPolicy":       {Serve: getBucketPolicy},
		"PutBucketPolicy":       {Serve: h.putBucketPolicy, MaxDocument: xmlbody.MaxConfigBytes},
		"DeleteBucketPolicy":    {Serve: h.deleteBucketPolicy},
		"GetBucketPolicyStatus": {Serve: h.getPolicyStatus},
		"ExplainAccess":         {Serve: h.explain},

		"GetPublicAccessBlock":    {Serve: getPublicAccess},
		"PutPublicAccessBlock":    {Serve: h.putPublicAccess, MaxDocument: xmlbody.MaxConfigBytes},
		"DeletePublicAccessBlock": {Serve: h.deletePublicAccess},

		"GetBucketAcl":                  {Serve: h.getACL},
		"PutBucketAcl":                  {Serve: h.putBucketACL, MaxDocument: xmlbody.MaxConfigBytes},
		"GetBucketOwnershipControls":    {Serve: getOwnership},
		"PutBucketOwnershipControls":    {Serve: h.putOwnership, MaxDocument: xmlbody.MaxConfigBytes},
		"DeleteBucketOwnershipControls": {Serve: h.deleteOwnership},
	}
}

func getBucketPolicy(c *call.Request) error {
	if c.In.Settings[settings.Policy] == "" {
		return s3err.NoSuchBucketPolicy.With("BucketName", c.Bucket)
	}
	return c.Reply.JSON(c.In.Settings[settings.Policy])
}

func (h *Handlers) putBucketPolicy(c *call.Request) error {
	text := c.Document.Text
	policy, err := call.Parse(c, func(io.Reader) (*access.Policy, error) { return access.ReadPolicy(text, c.Bucket) })
	if err != nil {
		return err
	}
	if c.In.Public.BlockPolicy && policy.IsPublic() {
		return s3err.AccessDenied.Because("The bucket's public access block refuses policies that allow public access.")
	}
	if c.In.DropsSlash {
		if err := checkNoSlashedResource(string(text), c.Bucket); err != nil {
			return err
		}
	}
	return h.configure(c, settings.Policy, string(text), http.StatusNoContent)
}

// checkNoSlashedResource refuses a policy about keys with a leading slash. In a bucket that drops the slash, such a Deny would protect nothing.
func checkNoSlashedResource(policy, bucket string) error {
	if strings.Contains(strings.ReplaceAll(policy, `\/`, "/"), ":::"+bucket+"//") {
		return s3err.InvalidRequest.Because("The policy of a bucket that drops the leading slash can't name %s//…, because no key would match: write one slash.", bucket)
	}
	return nil
}

func (h *Handlers) deleteBucketPolicy(c *call.Request) error {
	return h.configure(c, settings.Policy, "", http.StatusNoContent)
}

// getPolicyStatus says whether a bucket's policy lets everybody in.
func (h *Handlers) getPolicyStatus(c *call.Request) error {
	open := h.openToAnonymous(c) || c.In.Ownership != "" && c.In.ACL.IsPublic() && !c.In.Public.IgnoreACLs
	if c.In.Settings[settings.Policy] == "" && !open {
		return s3err.NoSuchBucketPolicy.With("BucketName", c.Bucket)
	}
	public := "false"
	if open || c.In.Policy.IsPublic() {
		public = "true"
	}
	return c.Reply.XML(xmlbody.AppendNested(nil, public, "PolicyStatus", "IsPublic"))
}

// openToAnonymous reports whether the user "anonymous" has rights in the bucket. Such a bucket is public without a policy.
func (h *Handlers) openToAnonymous(c *call.Request) bool {
	everybody := h.Keys.Of("")
	return slices.ContainsFunc([]request.Operation{request.GetObject, request.PutObject, request.ListObjectsV2}, func(op request.Operation) bool {
		// The first question leaves out what the policy gives. The second one applies the public access block.
		return access.AllowedSomewhere(everybody, nil, op, c.Bucket) && access.AllowedSomewhere(everybody, c.In.Policy, op, c.Bucket)
	})
}

// getPublicAccess, putPublicAccess and deletePublicAccess serve the public access block, which limits what a bucket policy, the
// anonymous identity and ACLs give to everybody.
func getPublicAccess(c *call.Request) error {
	text := c.In.Settings[settings.Public]
	if text == "" {
		return s3err.NoSuchPublicAccessBlock.With("BucketName", c.Bucket)
	}
	var block xmlbody.PublicAccess
	if err := json.Unmarshal([]byte(text), &block); err != nil {
		return err
	}
	return c.Reply.XML(block.AppendXML(nil))
}

func (h *Handlers) putPublicAccess(c *call.Request) error {
	block, err := call.Parse(c, xmlbody.ReadPublicAccess)
	if err != nil {
		return err
	}
	return h.configure(c, settings.Public, settings.Encode(block), http.StatusOK)
}

func (h *Handlers) deletePublicAccess(c *call.Request) error {
	return h.configure(c, settings.Public, "", http.StatusNoContent)
}

func (h *Handlers) getACL(c *call.Request) error {
	return h.ACLs.Show(c, c.In.Owner, c.In.Settings[settings.ACL])
}

func (h *Handlers) putBucketACL(c *call.Request) error {
	list, err := h.ACLs.FromRequest(c, c.In.Owner)
	if err != nil {
		return err
	}
	stored, err := h.ACLs.Stored(c, list, c.In.Owner, request.ListObjectsV2)
	if err != nil || c.In.Ownership == "" {
		return err
	}
	if err := c.Rights.PermitACL(list.Beyond(c.In.Owner)); err != nil {
		return err
	}
	return h.configure(c, settings.ACL, stored, http.StatusOK)
}

func getOwnership(c *call.Request) error {
	if c.In.Settings[settings.NoOwnership] != "" {
		return s3err.OwnershipControlsNotFound.With("BucketName", c.Bucket)
	}
	return c.Reply.XML(xmlbody.AppendNested(nil, cmp.Or(c.In.Ownership, acl.OwnerEnforced), "OwnershipControls", "Rule", "ObjectOwnership"))
}

func (h *Handlers) putOwnership(c *call.Request) error {
	mode, err := call.Parse(c, xmlbody.ReadOwnership)
	if err != nil {
		return err
	}
	if mode == acl.OwnerEnforced {
		// As in AWS. The list would take effect again when somebody enables ACLs.
		if mode = ""; len(c.In.ACL.Beyond(c.In.Owner)) > 0 {
			return s3err.InvalidBucketACLWithObjectOwnership
		}
	}
	return h.edit(c, func(b *objects.Bucket) {
		b.Ownership = mode
		delete(b.Settings, settings.NoOwnership)
	})
}

// deleteOwnership forgets the setting, as Terraform does before it deletes a bucket. The mode stays: AWS would enable ACLs.
func (h *Handlers) deleteOwnership(c *call.Request) error {
	return h.configure(c, settings.NoOwnership, "true", http.StatusNoContent)
}
