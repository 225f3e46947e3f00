package xmlbody

import (
	"io"
	"strconv"
	"strings"
)

// PublicAccess says what a bucket's policy and lists may not give to everybody.
type PublicAccess struct {
	BlockACLs       bool `json:"blockACLs,omitempty"`
	IgnoreACLs      bool `json:"ignoreACLs,omitempty"`
	BlockPolicy     bool `json:"blockPolicy,omitempty"`     // a policy that lets everybody in is refused
	RestrictBuckets bool `json:"restrictBuckets,omitempty"` // such a policy lets nobody in
}

// parts are the elements, in the order in which they are written.
func (p *PublicAccess) parts() []struct {
	name  string
	value *bool
} {
	return []struct {
		name  string
		value *bool
	}{{"BlockPublicAcls", &p.BlockACLs}, {"IgnorePublicAcls", &p.IgnoreACLs}, {"BlockPublicPolicy", &p.BlockPolicy}, {"RestrictPublicBuckets", &p.RestrictBuckets}}
}

// ReadPublicAccess reads PublicAccessBlockConfiguration.
func ReadPublicAccess(r io.Reader) (p PublicAccess, err error) {
	root, err := decode(r, config("PublicAccessBlockConfiguration"))
	if err != nil {
		return p, err
	}
	for i := range root.children {
		e, known := &root.children[i], false
		for _, part := range p.parts() {
			if part.name != e.name {
				continue
			}
			known = true
			if *part.value, err = strconv.ParseBool(strings.TrimSpace(e.text)); err != nil {
				return p, invalid(e.name + " is true or false")
			}
		}
		if !known {
			return p, unknown(&root, e)
		}
	}
	return p, nil
}

// AppendXML appends the answer to GetPublicAccessBlock.
func (p *PublicAccess) AppendXML(dst []byte) []byte {
	w := root(dst, "PublicAccessBlockConfiguration")
	for _, part := range p.parts() {
		w.str(part.name, strconv.FormatBool(*part.value))
	}
	w.close("PublicAccessBlockConfiguration")
	return w.text
}

// ReadOwnership reads OwnershipControls, which has one rule.
func ReadOwnership(r io.Reader) (string, error) {
	root, err := decode(r, config("OwnershipControls"))
	if err != nil {
		return "", err
	}
	if len(root.children) != 1 || root.children[0].name != "Rule" {
		return "", invalid("OwnershipControls has one Rule")
	}
	rule := &root.children[0]
	if len(rule.children) != 1 || rule.children[0].name != "ObjectOwnership" {
		return "", invalid("a Rule has one ObjectOwnership")
	}
	switch text := strings.TrimSpace(rule.children[0].text); text {
	case "BucketOwnerEnforced", "BucketOwnerPreferred", "ObjectWriter":
		return text, nil
	}
	return "", invalid("there is no such ObjectOwnership")
}
