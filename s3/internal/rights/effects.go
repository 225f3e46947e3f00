package rights

import (
	"strings"

	"weed/filer/objects"
	"weed/internal/bucket/acl"
	"weed/internal/bucket/effect"
	"weed/s3/access"
	"weed/s3/internal/arg"
	"weed/s3/internal/settings"
	"weed/s3/request"
	"weed/s3/s3err"
)

// This file describes what requests do with objects. Package effect names the rights that each effect needs.

// askedBy are the headers with which a request asks for a right.
var askedBy = map[string]string{effect.PutObjectTagging: "x-amz-tagging", effect.PutObjectRetention: arg.LockMode, effect.PutObjectLegalHold: arg.LockHold}

// permit returns nil if the client may have an effect in a bucket. found is the object whose ACL counts, or nil.
func (j *Judge) permit(in *settings.Bucket, e *effect.Effect, facts access.Facts, found *objects.Object) error {
	refused := effect.Judge(e, func(op string) bool {
		q := question{in: in, op: request.Operation(op), key: e.Key, version: e.Version, facts: facts, object: found}
		if allowed := j.ask(&q).allowed; !allowed || op != effect.GetObject && op != effect.GetObjectTagging {
			return allowed
		}
		q.facts = j.facts.factsOfRead(facts)
		return j.ask(&q).allowed
	})
	switch {
	case refused == nil:
		return nil
	case refused.Why == "", j.Get(askedBy[refused.Op]) != "": // the client knows what it has asked for, and some compare the text with AWS's
		return s3err.AccessDenied
	case j.Op == request.CopyObject && (refused.Op == effect.GetObjectTagging || refused.Op == effect.PutObjectTagging):
		return s3err.AccessDenied.For("%s; x-amz-tagging-directive: REPLACE leaves the source's tags out", refused.Why)
	}
	return s3err.AccessDenied.For("%s", refused.Why)
}

// PermitOn is permit for an effect on an object or version that exists. found is nil if it is missing, or was not read yet.
func (j *Judge) PermitOn(in *settings.Bucket, e *effect.Effect, found *objects.Object) error {
	return j.permit(in, e, ofSource{Facts: &j.facts, object: found}, found)
}

// MayReadListed reports whether the client could read an object of its listing with op. version is "" for the current object.
func (j *Judge) MayReadListed(op request.Operation, o *objects.Object, version string) bool {
	q := question{in: j.In, op: op, key: o.Key, version: version, facts: ofSource{Facts: ofListed{&j.facts}, object: o}, object: o}
	return j.ask(&q).allowed
}

// PermitWrite is permit for a new object or version. next is the description that will be stored.
func (j *Judge) PermitWrite(op request.Operation, next *objects.Object) error {
	return j.permit(j.In, &effect.Effect{Op: string(op), Key: next.Key, Tags: next.Tags, Retention: next.Lock.Mode != "", Hold: next.Lock.Hold,
		Shared: len(j.In.Shared(next)) > 0}, j.facts.factsOfWrite(next), nil)
}

// PermitACL is permit for a new ACL of the request's object, or of its bucket. grants are those to others than the owners.
func (j *Judge) PermitACL(grants acl.List) error {
	e := &effect.Effect{Op: string(j.Op), Key: j.Key, Version: j.ownQuestion().version, Shared: j.Key != "" && len(grants) > 0}
	return j.permit(j.In, e, j.facts.factsOfACL(&j.facts, grants, false), j.facts.subject)
}

// PermitPlan checks the right to list the versions below a prefix. The plan of a rewind or of lifecycle rules shows them.
func (j *Judge) PermitPlan(prefix string) error {
	op := request.Operation("ListObjectVersions")
	if j.In.Versioning == objects.Unversioned {
		op = request.ListObjectsV2
	}
	q := question{in: j.In, op: op, key: prefix, facts: assuming{&j.facts, map[string]string{"s3:prefix": prefix}}}
	if !j.ask(&q).allowed {
		return s3err.AccessDenied.For("the response shows keys, so it needs the right to %s", op)
	}
	return nil
}

// PermitComparison is permit for a write or a deletion with a condition on the ETag. It is asked before the object is read, and again with the
// object, because a policy may deny reading by the object's tags.
func (j *Judge) PermitComparison(key, version, etags string, found *objects.Object) error {
	if j.Op == "DeleteObjects" {
		return j.PermitDeletion(key, version, etags, found)
	}
	return j.PermitOn(j.In, &effect.Effect{Op: string(j.Op), Key: key, Version: version, Compares: true}, found)
}

// PermitDeletion judges one entry of DeleteObjects like a DeleteObject. Its ETag, which may be "", counts as If-Match.
func (j *Judge) PermitDeletion(key, version, etag string, found *objects.Object) error {
	facts := ofSource{Facts: assuming{&j.facts, map[string]string{ifMatchKey: etag}}, object: found}
	return j.permit(j.In, &effect.Effect{Op: string(request.DeleteObject), Key: key, Version: version, Compares: etag != ""}, facts, found)
}

// PermitSettings checks that the creator of a bucket could also give it each of its settings afterwards.
// defaultOwnership needs no right.
func (j *Judge) PermitSettings(b *objects.Bucket, defaultOwnership string) error {
	for _, setting := range []struct {
		isSet bool
		op    request.Operation
	}{
		{b.Settings[settings.Tags] != "", "PutBucketTagging"}, {b.Settings[settings.ACL] != "", "PutBucketAcl"},
		{b.Ownership != "" && b.Ownership != defaultOwnership, "PutBucketOwnershipControls"},
		{b.Locking.Enabled, "PutObjectLockConfiguration"}, {b.Versioning != objects.Unversioned, "PutBucketVersioning"},
	} {
		if setting.isSet && !j.Allowed(setting.op, "") {
			return s3err.AccessDenied.For("a new bucket with this setting needs the right to %s", setting.op)
		}
	}
	return nil
}

// AdmitSource is the first check of a copy's source, before the source is read. The copy calls PermitOn when it has the object.
func (j *Judge) AdmitSource(in *settings.Bucket, key, version string) error {
	q := question{in: in, op: request.GetObject, key: key, version: version, facts: ofSource{Facts: &j.facts, early: true}}
	if v, owner := j.ask(&q), j.Get("x-amz-source-expected-bucket-owner"); owner != "" && owner != in.Owner || !v.allowed && !q.mayChangeWithACL(v) {
		return s3err.AccessDenied
	}
	return nil
}

// CheckConditions refuses a write or a deletion with a condition that this server does not evaluate. For a condition on the ETag,
// it checks the right to compare.
func (j *Judge) CheckConditions() error {
	deletes := j.Op == request.DeleteObject
	if !deletes && j.Op != request.PutObject && j.Op != request.PostObject && j.Op != request.CopyObject && j.Op != request.CompleteMultipartUpload {
		return nil
	}
	for i := range j.Fields {
		f := &j.Fields[i]
		is := func(name string) bool { return len(f.Name) == len(name) && strings.EqualFold(f.Name, name) }
		switch {
		case is("content-range"), is("if-unmodified-since"), is("x-amz-copy-source-range"), deletes && is("if-none-match"):
			return s3err.NotImplemented.With("Header", f.Name)
		case (is("if-match") || is("if-none-match")) && f.Value == "":
			return s3err.InvalidArgument.Because("%s is empty.", f.Name)
		}
	}
	if version, named := j.Params.Lookup("versionId"); deletes && (j.Params.Get("partNumber") != "" || named && version == "") {
		return s3err.InvalidArgument.Because("A deletion takes no partNumber, and no empty versionId.")
	}
	if match := j.Get("if-match"); match != "" && match != "*" {
		return j.PermitComparison(j.Key, arg.VersionID(j.Params), match, nil)
	}
	return nil
}
