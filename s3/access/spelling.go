package access

import (
	"strings"

	"weed/internal/bucket/acl"
	"weed/internal/bucket/sse"
)

// Some values have many spellings: the id of an encryption key, and the grantees of an ACL. A condition compares the text that was sent.
// But a client must not evade a refusal by writing the same thing differently. So where a match counts against the client, the
// plain forms are compared, too.

// plainForms returns what a value of a condition key stands for, or nil if the key has one spelling.
func plainForms(key, text string) (forms []string) {
	switch {
	case key == "s3:x-amz-server-side-encryption-aws-kms-key-id":
		if name := sse.KeyName(text); name != "*" { // a pattern about regions or accounts names no key
			forms = append(forms, name)
		}
	case strings.HasPrefix(key, "s3:x-amz-grant-"):
		for one := range strings.SplitSeq(text, ",") {
			kind, name := acl.CutGrantee(one)
			forms = append(forms, kind+"="+NameOf(name)) // an id stands for its name
		}
	}
	return forms
}

// compareSpellings is compare for the plain forms of two values.
func (c *condition) compareSpellings(value, got string, left *budget) bool {
	values := plainForms(c.key, value)
	if values == nil || !left.spend(256+32*(len(value)+len(got))) {
		return false
	}
	for _, one := range plainForms(c.key, got) {
		for _, value := range values {
			if *left < 0 || c.compare(value, one, left) {
				return true
			}
		}
	}
	return false
}
