package console

import (
	"net/http"
	"slices"

	"weed/internal/bucket/acl"
	"weed/internal/ops/gateway"
	"weed/s3/xmlbody"
)

// aclState is what the bucket's settings say about ACLs.
type aclState struct {
	enabled bool
	xmlbody.PublicAccess
}

func (p *place) aclState() (s aclState, err error) {
	mode, err := p.s3.Ownership(p.asking, p.bucket)
	if s.enabled = mode != "" && mode != acl.OwnerEnforced; s.enabled {
		s.PublicAccess, err = p.s3.PublicAccess(p.asking, p.bucket)
	}
	return s, err
}

const blockedACLs = "The bucket's public access block refuses or ignores public ACLs. An S3 client can remove it: aws s3api delete-public-access-block."

var aclOptions = options[bool]{{"Disabled: only keys and policies decide", false}, {"Enabled: single objects can be public", true}}

func showACLs(p *place, box *panel) error {
	s, err := p.aclState()
	current := 0
	box.State = cell{Text: "off", Badge: true}
	box.Help = "With ACLs, applications can make single objects public in a private bucket. Disabling them keeps the ACLs of objects, but without effect."
	if s.enabled {
		current, box.State = 1, cell{Text: "on", Class: warning, Badge: true}
	}
	if s.BlockACLs || s.IgnoreACLs {
		box.Help += " " + blockedACLs
	}
	box.Fields = []field{aclOptions.field("acls", "ACLs", current)}
	return err
}

func saveACLs(p *place) (string, error) {
	wanted, err := aclOptions.chosen(p.visit, "acls")
	if err != nil {
		return "", err
	}
	next := acl.OwnerEnforced
	if wanted {
		next = acl.ObjectWriter
	}
	s, err := p.aclState()
	if err == nil && s.enabled != wanted { // otherwise BucketOwnerPreferred would become ObjectWriter
		err = p.s3.SetOwnership(p.asking, p.bucket, next)
	}
	return "The setting for ACLs was saved.", err
}

type objectACL struct {
	Owner  string `xml:"Owner>ID"`
	Grants []struct {
		ID         string `xml:"Grantee>ID"`
		Group      string `xml:"Grantee>URI"`
		Permission acl.Permission
	} `xml:"AccessControlList>Grant"`
}

// publicACL reports whether the object's ACL lets anybody read. isCustom says that it grants something else to others.
func (o *object) publicACL() (isPublic, isCustom bool, err error) {
	var list objectACL
	err = o.s3.GetXML(o.asking, o.sub("acl"), &list)
	for _, g := range list.Grants {
		isPublic = isPublic || g.Group == acl.AllUsers && slices.Contains([]acl.Permission{acl.Read, acl.FullControl}, g.Permission)
		isCustom = isCustom || (g.Group != acl.AllUsers || g.Permission != acl.Read) && (g.Group != "" || g.ID != list.Owner)
	}
	return isPublic, isCustom, err
}

const customACL = "This object has a custom ACL. Change it with an S3 client."

var objectACLOptions = options[string]{{"Private: as the bucket says", "private"}, {"Public: anybody can download this object", "public-read"}}

// showObjectACL shows a box only in a bucket with ACLs. Elsewhere all objects have the access of their bucket.
func showObjectACL(o *object, box *panel) error {
	s, err := o.aclState()
	if box.Omit = !s.enabled && (err == nil || gateway.HasStatus(err, http.StatusForbidden)); box.Omit {
		return nil
	} else if err != nil {
		return err
	}
	isPublic, isCustom, err := o.publicACL()
	current := 0
	if box.State = (cell{Text: "not public by its ACL", Class: good, Badge: true}); isPublic {
		current = 1
	}
	if isPublic && !s.IgnoreACLs {
		box.State = cell{Text: "public", Class: warning, Badge: true}
	}
	switch {
	case isCustom:
		box.Help, box.Button = customACL, ""
		return err
	case s.BlockACLs || s.IgnoreACLs:
		box.Help = blockedACLs
	}
	box.Fields = []field{objectACLOptions.field("acl", "Who can read", current)}
	return err
}

func saveObjectACL(o *object) (string, error) {
	canned, err := objectACLOptions.chosen(o.visit, "acl")
	if err != nil {
		return "", err
	}
	if _, isCustom, err := o.publicACL(); err != nil {
		return "", err
	} else if isCustom { // it was set after the page was loaded
		return "", &refusal{http.StatusConflict, customACL}
	}
	r := o.sub("acl")
	r.Header = http.Header{"X-Amz-Acl": {canned}}
	return "The object's access was saved.", o.s3.Put(o.asking, r, nil)
}
