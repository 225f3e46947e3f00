package policy

import (
	"slices"
	"strings"
)

// A right is an action of MinIO, with the actions of weed that have its effect. Names lack the prefix "s3:".
type right struct {
	name     string
	ofObject bool
	allows   []string // what an Allow of it gives here
	denies   []string // what a Deny of it takes away here
	private  bool     // weed does not give it to anonymous clients
}

// rights are all S3 actions of MinIO. MinIO accepts some actions for versions and never asks for them, so they give nothing.
var rights = func() (all []right) {
	add := func(ofObject, private bool, name, allows, denies string) {
		all = append(all, right{name, ofObject, strings.Fields(allows), strings.Fields(denies), private})
	}
	same := func(ofObject, private bool, names string) {
		for name := range strings.FieldsSeq(names) {
			add(ofObject, private, name, name, name)
		}
	}
	for _, name := range []string{"GetObject", "DeleteObject", "GetObjectTagging", "PutObjectTagging", "DeleteObjectTagging"} {
		both := name + " " + strings.Replace(name, "Object", "ObjectVersion", 1)
		add(true, false, name, both, both)
	}
	add(true, false, "DeleteObjectVersion", "", "DeleteObjectVersion") // MinIO only looks for a Deny of it
	same(true, false, `PutObject AbortMultipartUpload ListMultipartUploadParts GetObjectAttributes GetObjectVersionAttributes GetObjectRetention
		GetObjectLegalHold`)
	same(true, true, "PutObjectRetention PutObjectLegalHold BypassGovernanceRetention")
	add(true, false, "GetObjectVersion", "", "GetObjectVersionAttributes") // see also statement.has

	add(false, false, "ListBucket", "ListBucket ListBucketVersions", "ListBucket ListBucketVersions")
	same(false, false, "ListBucketVersions ListBucketMultipartUploads GetBucketLocation GetBucketTagging PutBucketTagging GetBucketVersioning DeleteBucket")
	same(false, true, `ListAllMyBuckets CreateBucket PutBucketVersioning GetLifecycleConfiguration PutLifecycleConfiguration GetBucketNotification
		PutBucketNotification GetBucketObjectLockConfiguration PutBucketObjectLockConfiguration GetEncryptionConfiguration PutEncryptionConfiguration
		GetBucketPolicyStatus GetReplicationConfiguration PutReplicationConfiguration`)
	add(false, false, "GetBucketCors", "GetBucketCORS", "GetBucketCORS")
	add(false, false, "PutBucketCors", "PutBucketCORS", "PutBucketCORS")
	add(false, false, "DeleteBucketCors", "", "PutBucketCORS")
	// In MinIO the policy's actions also guard ACLs, and the other settings that can publish a bucket.
	add(false, true, "GetBucketPolicy", "GetBucketAcl", `GetBucketPolicy GetBucketAcl GetBucketWebsite GetBucketLogging GetBucketRequestPayment
		GetAccelerateConfiguration GetBucketOwnershipControls GetBucketPublicAccessBlock`)
	add(false, true, "PutBucketPolicy", "", "PutBucketPolicy PutBucketAcl PutBucketWebsite PutBucketOwnershipControls PutBucketPublicAccessBlock")
	add(false, true, "DeleteBucketPolicy", "", "DeleteBucketPolicy DeleteBucketWebsite")

	// These have no effect of their own, or are about features that weed lacks.
	for name := range strings.FieldsSeq(`GetObjectVersionTagging PutObjectVersionTagging DeleteObjectVersionTagging HeadBucket ForceDeleteBucket
		ListenNotification ListenBucketNotification RestoreObject PutObjectFanOut ResetBucketReplicationState ReplicateObject ReplicateDelete
		ReplicateTags GetObjectVersionForReplication`) {
		add(false, false, name, "", "")
	}
	return all
}()

// objectACLs are the actions that MinIO decides by an action of the bucket.
var objectACLs = [][2]string{{"GetBucketPolicy", "GetObjectAcl GetObjectVersionAcl"}, {"PutBucketPolicy", "PutObjectAcl PutObjectVersionAcl"}}

// covers reports whether one of the patterns matches an action. MinIO compares the case, too.
func covers(patterns []string, action string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return match(p, action) })
}

// has reports whether MinIO applies the statement to an S3 action.
func (s *statement) has(name string) bool {
	patterns := slices.Concat(s.Action, s.NotAction)
	named := covers(patterns, "s3:"+name) || name == "GetObject" && slices.Contains(patterns, "s3:GetObjectVersion")
	return named == (s.NotAction == nil)
}

// reaches reports whether the statement may apply to an action of another service, such as "admin".
func (s *statement) reaches(service string) bool {
	if s.NotAction != nil {
		return !slices.Contains(s.NotAction, service+":*") && !slices.Contains(s.NotAction, "*")
	}
	return slices.ContainsFunc(s.Action, func(p string) bool {
		before, _, _ := strings.Cut(p, ":")
		return match(before, service)
	})
}

// unknownAction returns a pattern that is about S3, and matches no action of MinIO.
func (s *statement) unknownAction() (pattern string, found bool) {
	for _, p := range s.Action {
		service, _, _ := strings.Cut(p, ":")
		if !slices.Contains([]string{"admin", "kms", "sts"}, service) && !slices.ContainsFunc(rights, func(r right) bool { return match(p, "s3:"+r.name) }) {
			return p, true
		}
	}
	return "", false
}

// translateActions returns weed's actions for objects and for buckets. all says that the statement has every action of MinIO.
func (s *statement) translateActions() (objects, buckets []string, all bool) {
	all = true
	for _, r := range rights {
		if !s.has(r.name) {
			all = false
			continue
		}
		names, list := r.allows, &buckets
		if s.denies() {
			names = r.denies
		} else if r.name == "GetObjectVersionAttributes" && !s.has("GetObjectVersion") { // MinIO needs both, and GetObject does not do
			continue
		}
		if r.ofObject {
			list = &objects
		}
		*list = union(*list, prefixed("s3:", names)...)
	}
	return objects, buckets, all
}

// match compares a text with a pattern in which a star is any text, and a question mark is any byte.
func match(pattern, text string) bool {
	p, t, star, retry := 0, 0, -1, 0
	for t < len(text) {
		switch {
		case p < len(pattern) && pattern[p] == '*':
			star, retry = p, t
			p++
		case p < len(pattern) && (pattern[p] == '?' || pattern[p] == text[t]):
			p, t = p+1, t+1
		case star < 0:
			return false
		default:
			retry++
			p, t = star+1, retry
		}
	}
	return strings.Trim(pattern[p:], "*") == ""
}

func prefixed(prefix string, names []string) (all []string) {
	for _, name := range names {
		all = append(all, prefix+name)
	}
	return all
}

// union returns a new list with the texts that the list lacks at its end.
func union(list []string, more ...string) []string {
	list = slices.Clone(list)
	for _, text := range more {
		if !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	return list
}
