// Package policy translates MinIO's policies into weed's, by their effect in MinIO.
//
// The two servers read the same document differently. In MinIO a plain action includes the action for versions, the resource b/* includes
// the bucket b, and a bucket's policy binds only anonymous clients. A translation never allows more than the original. It says where it
// allows less.
package policy

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weed/s3/access"
)

// BuiltIn returns the policies that every MinIO has, by name.
func BuiltIn() map[string][]byte {
	allow := func(actions ...string) []byte {
		return write(statement{Effect: "Allow", Action: actions, Resource: texts{arnPrefix + "*"}})
	}
	return map[string][]byte{
		"readonly": allow("s3:GetBucketLocation", "s3:GetObject"), "writeonly": allow("s3:PutObject"), "readwrite": allow("s3:*"),
		"consoleAdmin": allow("admin:*", "kms:*", "s3:*"), "diagnostics": allow("admin:ServerInfo"),
	}
}

// Nothing returns a policy that allows nothing. A policy needs a statement, and the actions of other services have no effect.
func Nothing() []byte {
	return write(statement{Effect: "Allow", Action: texts{"minio:Nothing"}, Resource: texts{"*"}})
}

// DenyAll returns the policy that stands in for a policy that can't be translated.
func DenyAll() []byte {
	return write(statement{Effect: "Deny", Action: texts{"s3:*"}, Resource: texts{"*"}})
}

// A Translation is the policy of a user, a group or a key.
type Translation struct {
	Documents [][]byte // at least one; together they are the policy
	// Admin says that the policy allows all of MinIO's admin API and all of S3. Its holder needs weed's action Admin.
	Admin bool
	// DeniesAdmin says that the policy denies a part of the admin API. That holds here only for a holder without Admin.
	DeniesAdmin bool
	// UsesName says that the effect depends on the holder's name.
	UsesName bool
	Dropped  []string // for each Allow that is left out, the reason
	Less     []string // the other requests that MinIO allows and weed refuses
	Notes    []string // such requests that only a wildcard allows, so the policy was hardly written for them
}

// Translate translates the policy of a user, a group or a key into documents of at most maxBytes. It returns an error if the policy can't
// be read, or has a Deny that weed can't enforce.
func Translate(document []byte, maxBytes int) (*Translation, error) {
	statements, err := read(document)
	if err != nil {
		return nil, err
	}
	t := &Translation{}
	var out, kept []statement
	for i := range statements {
		s := &statements[i]
		some, err := s.translateForUser(maxBytes)
		switch {
		case err != nil && s.denies():
			return nil, fmt.Errorf("the Deny of statement %d can't be enforced: %w", i+1, err)
		case err != nil:
			t.Dropped = append(t.Dropped, fmt.Sprintf("the Allow of statement %d is left out: %v", i+1, err))
			continue
		}
		out, kept = append(out, some...), append(kept, *s)
		t.DeniesAdmin = t.DeniesAdmin || s.denies() && s.reachesAdmin()
	}
	t.Admin = !t.DeniesAdmin && slices.ContainsFunc(kept, statement.allowsAllAdmin) && slices.ContainsFunc(kept, statement.allowsAllS3)
	if t.Documents = pack(out, maxBytes); out == nil {
		t.Documents = [][]byte{Nothing()}
	}
	t.UsesName = slices.ContainsFunc(t.Documents, func(d []byte) bool { return bytes.Contains(d, []byte("aws:username")) })
	t.Less = differences(kept, t.Admin)
	namesPolicies := func(s statement) bool {
		return !s.denies() && slices.ContainsFunc(s.Action, func(p string) bool { return strings.Contains(p, "BucketPolicy") })
	}
	if i := slices.Index(t.Less, bucketPolicyText); i >= 0 && !slices.ContainsFunc(kept, namesPolicies) {
		t.Less, t.Notes = slices.Delete(t.Less, i, i+1), []string{bucketPolicyText}
	}
	return t, nil
}

// WithoutOwnActions returns a document that also denies the operations which only weed has, if its s3:* would cover them. That matters
// for a narrowed key of an administrator at a gateway of release 0.4.0: in MinIO, s3:* does not let a key raise its quota.
func WithoutOwnActions(document []byte) []byte {
	all, _ := read(document) // pack has written it
	if !slices.ContainsFunc(all, func(s statement) bool { return !s.denies() && slices.Contains(s.Action, "s3:*") }) {
		return document
	}
	return write(append(all, statement{Effect: "Deny", Action: texts{"s3:PutBucketQuota", "s3:RewindBucket"}, Resource: texts{"*"}})...)
}

func (s *statement) translateForUser(maxBytes int) (out []statement, err error) {
	if pattern, found := s.unknownAction(); found && s.denies() {
		return nil, fmt.Errorf("%.60q is not an action of MinIO", pattern)
	}
	if s.denies() && s.NotAction == nil && slices.ContainsFunc(s.Action, func(p string) bool { return strings.HasPrefix(p, "sts:") }) {
		return nil, errors.New("no policy limits the calls of STS here")
	}
	some, err := s.translate("")
	if err != nil {
		return nil, err
	}
	for _, one := range some {
		parts, err := one.cut(maxBytes)
		if err != nil {
			return nil, err
		}
		for _, part := range parts {
			if _, err := access.ReadUserPolicy(write(part)); err != nil {
				return nil, err
			}
		}
		out = append(out, parts...)
	}
	return out, nil
}

// reachesAdmin reports whether the statement may apply to MinIO's admin API. Unless it names an admin action, its resources count, and
// those calls have no bucket.
func (s *statement) reachesAdmin() bool {
	named := slices.ContainsFunc(s.Action, func(p string) bool { return strings.HasPrefix(p, "admin:") || strings.HasPrefix(p, "kms:") })
	return named || s.reaches("admin") && (s.NotResource != nil || s.hasAllResources())
}

func (s *statement) hasAllResources() bool {
	return slices.Contains(s.Resource, "*") || slices.Contains(s.Resource, arnPrefix+"*")
}

func (s statement) allowsAllAdmin() bool {
	return !s.denies() && len(s.Condition) == 0 && slices.Contains(s.Action, "admin:*")
}

func (s statement) allowsAllS3() bool {
	_, _, all := s.translateActions()
	return !s.denies() && len(s.Condition) == 0 && all && s.hasAllResources()
}

const bucketPolicyText = "the policy of a bucket needs the action Admin for that bucket here, and the ACLs of objects need s3:* for the whole bucket"

// differences describes what statements allow in MinIO, and their translations do not allow.
func differences(statements []statement, admin bool) (less []string) {
	allows := func(names ...string) bool {
		return slices.ContainsFunc(statements, func(s statement) bool { return !s.denies() && slices.ContainsFunc(names, s.has) })
	}
	// lacks reports whether an Allow of an action may go without another action, on some resource.
	lacks := func(action, other string) bool {
		return allows(action) && slices.ContainsFunc(statements, func(s statement) bool {
			if s.denies() {
				return s.has(other) && !s.has(action)
			}
			return s.has(action) && !s.has(other)
		})
	}
	note := func(applies bool, text string) {
		if applies {
			less = append(less, text)
		}
	}
	note(lacks("PutObject", "PutObjectTagging") || lacks("PutObject", "GetObjectTagging"),
		"an upload with tags needs s3:PutObjectTagging here, and a copy of an object with tags needs s3:GetObjectTagging, too")
	note(lacks("PutObject", "GetObject") || lacks("DeleteObject", "GetObject"), "a write or a deletion with If-Match needs s3:GetObject here")
	note(!admin && allows("GetBucketPolicy", "PutBucketPolicy", "DeleteBucketPolicy"), bucketPolicyText)
	note(lacks("GetObjectVersionAttributes", "GetObjectVersion"), "s3:GetObjectVersionAttributes counts only beside s3:GetObjectVersion in the same statement")
	note(allows("HeadBucket") && !allows("ListBucket"), "HeadBucket needs s3:ListBucket here")
	note(allows("DeleteBucketCors") && !allows("PutBucketCors"), "deleting CORS rules needs s3:PutBucketCors here")
	for i := range statements {
		s := &statements[i]
		if s.denies() && s.has("ListBucket") != s.has("ListBucketVersions") {
			less = union(less, "a Deny of s3:ListBucket or of s3:ListBucketVersions refuses listings of versions here, where MinIO needs both")
		}
		if s.denies() && s.has("ListAllMyBuckets") && !s.has("ListBucket") {
			less = union(less, "a Deny of s3:ListAllMyBuckets also hides the buckets that the user may list")
		}
		if !s.denies() && !admin && s.reachesAdmin() {
			less = union(less, "admin: and kms: actions give nothing here, unless the policy allows all of admin:* and s3:*")
		}
		if pattern, found := s.unknownAction(); found {
			less = union(less, fmt.Sprintf("%.60q is not an action of MinIO, and gives nothing", pattern))
		}
	}
	return less
}

// TranslateBucket translates the policy of a bucket. The result is nil if the policy has no effect in MinIO. It returns an error if weed
// can't express the policy. The notes say what an operator may not expect.
func TranslateBucket(bucket string, document []byte) (translated []byte, notes []string, err error) {
	statements, err := read(document)
	if err != nil {
		return nil, nil, err
	}
	var out, kept []statement
	for i := range statements {
		s := &statements[i]
		if everybody, err := s.isForEverybody(); err != nil {
			return nil, nil, fmt.Errorf("statement %d: %w", i+1, err)
		} else if !everybody {
			notes = append(notes, fmt.Sprintf("statement %d names users, has no effect in MinIO, and is left out", i+1))
			continue
		}
		some, err := s.translateForAnonymous(bucket)
		if err != nil {
			return nil, nil, fmt.Errorf("statement %d: %w", i+1, err)
		}
		out, kept = append(out, some...), append(kept, *s)
	}
	if out == nil {
		return nil, notes, nil
	}
	translated = write(out...)
	if err := access.CheckPolicy(translated, bucket); err != nil {
		return nil, nil, err
	}
	return translated, append(notes, differences(kept, true)...), nil
}

func (s *statement) isForEverybody() (bool, error) {
	var principal struct{ AWS texts }
	if string(s.Principal) == `"*"` {
		return true, nil
	}
	if err := decode(s.Principal, &principal); err != nil || principal.AWS == nil {
		return false, fmt.Errorf("the Principal %.60q can't be read", s.Principal)
	}
	return covers(principal.AWS, ""), nil // an anonymous client has the empty name
}

func (s *statement) translateForAnonymous(bucket string) ([]statement, error) {
	if pattern, found := s.unknownAction(); found {
		return nil, fmt.Errorf("%.60q is not an action of MinIO", pattern)
	}
	out, err := s.translate(bucket)
	for i := range out {
		one := &out[i]
		for _, r := range rights {
			if r.private && !s.denies() && s.has(r.name) {
				return nil, fmt.Errorf("weed does not give s3:%s to anonymous clients", r.name)
			}
		}
		// Without this condition the statement would also bind users, which it does not in MinIO.
		one.Principal = json.RawMessage(`"*"`)
		if one.Condition["StringEquals"] == nil {
			one.Condition["StringEquals"] = map[string]texts{}
		}
		one.Condition["StringEquals"]["aws:PrincipalType"] = texts{"Anonymous"}
	}
	return out, err
}
