package s3

import (
	"encoding/json"
	"net/http"

	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// getPublicAccess, putPublicAccess and deletePublicAccess serve the public access block, which limits what a bucket policy and the
// anonymous identity give to everybody. Its two parts about access control lists hold in any case.
func (c *call) getPublicAccess() error {
	text := c.in.Settings[settingPublic]
	if text == "" {
		return s3err.NoSuchPublicAccessBlock.With("BucketName", c.Bucket)
	}
	var block xmlbody.PublicAccess
	if err := json.Unmarshal([]byte(text), &block); err != nil {
		return err
	}
	return c.xml(block.AppendXML(nil))
}

func (c *call) putPublicAccess() error {
	block, err := parse(c, xmlbody.ReadPublicAccess)
	if err != nil {
		return err
	}
	return c.configure(settingPublic, encode(block), http.StatusOK)
}

func (c *call) deletePublicAccess() error {
	return c.configure(settingPublic, "", http.StatusNoContent)
}

// onlyOwnership is the one that there is: all objects are the bucket owner's, and access control lists count for nothing.
const onlyOwnership = "BucketOwnerEnforced"

func (c *call) getOwnership() error {
	if c.in.Settings[settingNoOwnership] != "" {
		return s3err.OwnershipControlsNotFound.With("BucketName", c.Bucket)
	}
	return c.xml(xmlbody.AppendNested(nil, onlyOwnership, "OwnershipControls", "Rule", "ObjectOwnership"))
}

func (c *call) putOwnership() error {
	ownership, err := parse(c, xmlbody.ReadOwnership)
	if err != nil {
		return err
	}
	if ownership != onlyOwnership {
		return s3err.NotImplemented.Because("the object ownership %s is not implemented: use %s", ownership, onlyOwnership)
	}
	return c.configure(settingNoOwnership, "", http.StatusOK)
}

// deleteOwnership forgets the setting, as Terraform does before it deletes a bucket. Lists stay refused.
func (c *call) deleteOwnership() error {
	return c.configure(settingNoOwnership, "true", http.StatusNoContent)
}
