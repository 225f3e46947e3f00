package rights

import (
	"maps"

	"weed/filer/objects"
	"weed/internal/bucket/acl"
	"weed/s3/access"
	"weed/s3/internal/settings"
	"weed/s3/request"
)

// A question asks whether an identity may do one operation on one key. The key's rights and the policies decide first. If they
// neither allow nor deny the operation, an ACL may allow it.
type question struct {
	in           *settings.Bucket
	op           request.Operation
	key, version string
	facts        access.Facts
	object       *objects.Object // whose ACL counts; may be nil
}

// A verdict is the answer to a question.
type verdict struct {
	access.Decision
	allowed bool // by the decision or by an ACL
}

func (q *question) target() access.Target {
	switch versioned := q.in.Versioning != objects.Unversioned; {
	case q.version == "" && (!versioned || q.op != "ListObjectVersions"):
		return access.Current
	case !versioned && q.version == objects.NullVersion: // with any other id the bucket may have got versions since its settings were read
		return access.OnlyVersion
	}
	return access.History
}

func (q *question) ask(who *access.Identity) verdict {
	facts := q.facts
	if q.version != "" {
		facts = assuming{facts, map[string]string{"s3:versionid": q.version}}
	}
	d := access.Decide(who.For(facts), q.in.Policy.For(facts), q.op, q.target(), q.in.Name, q.key)
	return verdict{d, d.Allowed || !d.Denied() && q.grantedByACL(who)}
}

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
	caller := acl.Caller{Owner: q.in.Owner, NoPublic: q.in.Public.IgnoreACLs || history}
	if who.Name != access.Anonymous {
		caller.Account = who.Account
	}
	if p := bucketPermissions[q.op]; p != "" {
		return (!history || p != acl.Write) && q.in.ACL.Gives(caller, p)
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

// Explain answers a question that an administrator has typed, with the code that judges requests, and gives the reason.
// facts are the values of condition keys. found is the object whose tags and ACL count, or nil.
func Explain(who *access.Identity, in *settings.Bucket, op request.Operation, key, version string, facts map[string]string, found *objects.Object) (allowed bool, reason string) {
	q := question{in: in, op: op, key: key, version: version, facts: ofSource{Facts: given(facts), object: found}, object: found}
	v := q.ask(who)
	if v.allowed && !v.Allowed {
		return true, "an ACL allows it, and no statement denies it"
	}
	if !v.allowed && !v.Denied() {
		if reason := q.blocked(who); reason != "" {
			return false, reason
		}
	}
	return v.allowed, v.Reason()
}

// blocked says how the public access block has refused a question, or returns "" if the question is also refused without the block.
func (q question) blocked(who *access.Identity) string {
	record := q.in.Bucket
	record.Settings = maps.Clone(record.Settings)
	delete(record.Settings, settings.Public)
	var err error
	if q.in, err = settings.Parse(&record); err != nil {
		return ""
	}
	switch v := q.ask(who); {
	case v.Allowed:
		return "the bucket's public access block (RestrictPublicBuckets) refuses it. Without the block, " + v.Reason()
	case v.allowed:
		return "the bucket's public access block (IgnorePublicAcls) refuses it. Without the block, an ACL allows it"
	}
	return ""
}

// given are facts that a person has typed.
type given map[string]string

// Fact implements access.Facts.
func (g given) Fact(key string) (value string, found bool) {
	value, found = g[key]
	return value, found
}
