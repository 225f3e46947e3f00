// Package acl has the access control lists of S3 buckets and objects. A list only adds rights: it takes none away that a key or a policy gives.
package acl

import (
	"encoding/json"
	"slices"
	"strings"
)

// The modes of object ownership. The first disables lists.
const (
	OwnerEnforced  = "BucketOwnerEnforced"
	OwnerPreferred = "BucketOwnerPreferred"
	ObjectWriter   = "ObjectWriter"
)

// Permission is what a grant gives.
type Permission string

// The permissions.
const (
	Read        Permission = "READ"
	Write       Permission = "WRITE"
	ReadList    Permission = "READ_ACP"
	WriteList   Permission = "WRITE_ACP"
	FullControl Permission = "FULL_CONTROL"
)

// The groups. This server delivers no logs, so the last one has no members.
const (
	AllUsers           = "http://acs.amazonaws.com/groups/global/AllUsers"
	AuthenticatedUsers = "http://acs.amazonaws.com/groups/global/AuthenticatedUsers"
	LogDelivery        = "http://acs.amazonaws.com/groups/s3/LogDelivery"
)

// Limits of a list.
const (
	MaxGrants  = 100
	maxIDBytes = 128
)

// Grant gives a permission to an account or to a group.
type Grant struct {
	ID         string     `json:"id,omitempty"`
	Group      string     `json:"group,omitempty"`
	Permission Permission `json:"may"`
}

// Valid reports whether the grant has one grantee and a permission.
func (g Grant) Valid() bool {
	return slices.Contains([]Permission{Read, Write, ReadList, WriteList, FullControl}, g.Permission) && len(g.ID) <= maxIDBytes &&
		(g.ID != "" && g.Group == "" || g.ID == "" && slices.Contains([]string{AllUsers, AuthenticatedUsers, LogDelivery}, g.Group))
}

// IsPublic reports whether the grant is for everybody, or for everybody with a key. S3 counts both as public.
func (g Grant) IsPublic() bool { return g.Group == AllUsers || g.Group == AuthenticatedUsers }

// List is an access control list.
type List []Grant

// Private returns the list of what has no other.
func Private(owner string) List { return List{{ID: owner, Permission: FullControl}} }

// Canned returns the list that a name stands for. ok is false for an unknown name.
func Canned(name, owner, bucketOwner string) (_ List, ok bool) {
	more, ok := map[string]List{
		"private": nil, "aws-exec-read": nil,
		"public-read":               {{Group: AllUsers, Permission: Read}},
		"public-read-write":         {{Group: AllUsers, Permission: Read}, {Group: AllUsers, Permission: Write}},
		"authenticated-read":        {{Group: AuthenticatedUsers, Permission: Read}},
		"log-delivery-write":        {{Group: LogDelivery, Permission: Write}, {Group: LogDelivery, Permission: ReadList}},
		"bucket-owner-read":         {{ID: bucketOwner, Permission: Read}},
		"bucket-owner-full-control": {{ID: bucketOwner, Permission: FullControl}},
	}[name]
	if len(more) == 1 && more[0].ID == owner {
		more = nil
	}
	return append(Private(owner), more...), ok
}

// ReadGrantees reads the value of a header x-amz-grant-…: id="a", uri="…", or a plain name. ok is false for anything else, such as an email address.
func ReadGrantees(value string, p Permission) (l List, ok bool) {
	for one := range strings.SplitSeq(value, ",") {
		g := Grant{Permission: p}
		if kind, name := CutGrantee(one); kind == "id" {
			g.ID = strings.Clone(name)
		} else if kind == "uri" {
			g.Group = strings.Clone(name)
		}
		if l = append(l, g); !g.Valid() {
			return nil, false
		}
	}
	return l, true
}

// CutGrantee reads one element of a header with grantees. The kind is in lower case.
func CutGrantee(text string) (kind, name string) {
	kind, name, typed := strings.Cut(strings.TrimSpace(text), "=")
	if !typed && !strings.Contains(text, "@") { // clients of Versity's gateway give only the name
		kind, name = "id", kind
	}
	return strings.ToLower(kind), strings.Trim(name, `" `)
}

// Encode returns the list as it is stored: "" for the private list of an owner.
func (l List) Encode(owner string) string {
	if slices.Equal(l, Private(owner)) {
		return ""
	}
	text, _ := json.Marshal(append(List{}, l...)) // strings always encode
	return string(text)
}

// Decode is the inverse of Encode. What can't be read is private.
func Decode(text, owner string) (l List) {
	if text == "" || json.Unmarshal([]byte(text), &l) != nil {
		return Private(owner)
	}
	return l
}

// IsPublic reports whether any grant is public.
func (l List) IsPublic() bool { return slices.ContainsFunc(l, Grant.IsPublic) }

// Beyond returns the grants for others than some owners.
func (l List) Beyond(owners ...string) List {
	return slices.DeleteFunc(slices.Clone(l), func(g Grant) bool { return g.Group == "" && slices.Contains(owners, g.ID) })
}

// CannedName returns the name of the canned list that has exactly these grants to groups, or "".
func (l List) CannedName() string {
	for _, name := range []string{"public-read", "public-read-write", "authenticated-read", "log-delivery-write"} {
		canned, _ := Canned(name, "owner", "owner")
		canned = canned.Beyond("owner")
		if !slices.ContainsFunc(l, func(g Grant) bool { return !slices.Contains(canned, g) }) &&
			!slices.ContainsFunc(canned, func(g Grant) bool { return !slices.Contains(l, g) }) {
			return name
		}
	}
	return ""
}

// Grantees is the inverse of ReadGrantees.
func (l List) Grantees(p Permission) string {
	var names []string
	for _, g := range l {
		if g.Permission == p && g.Group != "" {
			names = append(names, `uri="`+g.Group+`"`)
		} else if g.Permission == p {
			names = append(names, `id="`+g.ID+`"`)
		}
	}
	return strings.Join(names, ", ")
}

// Caller is who asks a list.
type Caller struct {
	Account  string // "" for an anonymous client
	NoPublic bool   // public grants do not count
	Owner    string // the owner of what the list belongs to
}

// Gives reports whether the list gives a permission. A grant to the owner gives nothing: the owner's rights are those of its key.
// Otherwise a key that may only write could read and publish what it has written, even after it has lost its right.
func (l List) Gives(to Caller, p Permission) bool {
	return slices.ContainsFunc(l, func(g Grant) bool {
		switch {
		case g.Permission != p && g.Permission != FullControl, to.NoPublic && g.IsPublic():
			return false
		case g.Group != "":
			return g.Group == AllUsers || g.Group == AuthenticatedUsers && to.Account != ""
		}
		return to.Account != "" && g.ID == to.Account && g.ID != to.Owner
	})
}
