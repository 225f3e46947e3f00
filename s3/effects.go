package s3

import (
	"cmp"

	"weed/filer/objects"
	"weed/internal/bucket/acl"
	"weed/internal/bucket/effect"
	"weed/s3/access"
	"weed/s3/request"
	"weed/s3/s3err"
)

// This file is the gateway's door: it describes what requests do with objects, and lets package effect decide.

// askedBy are the headers with which a request asks for a right.
var askedBy = map[string]string{effect.PutObjectTagging: "x-amz-tagging", effect.PutObjectRetention: lockModeField, effect.PutObjectLegalHold: lockHoldField}

// permit returns nil if the client may have an effect in a bucket. found is the object whose ACL counts, or nil.
func (c *call) permit(in *bucket, e *effect.Effect, facts access.Facts, found *objects.Object) error {
	refused := effect.Judge(e, func(op string) bool {
		q := question{in: in, op: request.Operation(op), key: e.Key, version: e.Version, facts: facts, object: found}
		if allowed := q.ask(c.who).allowed; !allowed || op != effect.GetObject && op != effect.GetObjectTagging {
			return allowed
		}
		q.facts = c.factsOfRead(facts)
		return q.ask(c.who).allowed
	})
	switch {
	case refused == nil:
		return nil
	case refused.Why == "", c.Get(askedBy[refused.Op]) != "": // the client knows what it has asked for, and some compare the text with AWS's
		return s3err.AccessDenied
	case c.Op == request.CopyObject && (refused.Op == effect.GetObjectTagging || refused.Op == effect.PutObjectTagging):
		return s3err.AccessDenied.For("%s; x-amz-tagging-directive: REPLACE leaves the source's tags out", refused.Why)
	}
	return s3err.AccessDenied.For("%s", refused.Why)
}

// permitOn is permit for an effect on an object or version that exists. found is nil if it is missing, or was not read yet.
func (c *call) permitOn(in *bucket, e *effect.Effect, found *objects.Object) error {
	return c.permit(in, e, ofSource{Facts: c, object: found}, found)
}

// permitWrite is permit for a new object or version. next is the description that will be stored.
func (c *call) permitWrite(op request.Operation, next *objects.Object) error {
	return c.permit(c.in, &effect.Effect{Op: string(op), Key: next.Key, Tags: next.Tags, Retention: next.Lock.Mode != "", Hold: next.Lock.Hold,
		Shared: len(c.in.shared(next)) > 0}, c.factsOfWrite(next), nil)
}

// permitACL is permit for a new ACL of the request's object, or of its bucket. grants are those to others than the owners.
func (c *call) permitACL(grants acl.List) error {
	e := &effect.Effect{Op: string(c.Op), Key: c.Key, Version: c.ownQuestion().version, Shared: c.Key != "" && len(grants) > 0}
	return c.permit(c.in, e, c.factsOfACL(c, grants, false), c.subject)
}

// shared returns what the ACL of an object grants to others than the owners.
func (b *bucket) shared(o *objects.Object) acl.List {
	if o.ACL == "" {
		return nil
	}
	owner := cmp.Or(o.Owner, b.Owner)
	return acl.Decode(o.ACL, owner).Beyond(owner, b.Owner)
}

// permitPlan checks the right to list the versions below a prefix. The plan of a rewind or of lifecycle rules shows them.
func (c *call) permitPlan(prefix string) error {
	op := request.Operation("ListObjectVersions")
	if c.in.Versioning == objects.Unversioned {
		op = request.ListObjectsV2
	}
	q := question{in: c.in, op: op, key: prefix, facts: assuming{c, map[string]string{"s3:prefix": prefix}}}
	if !q.ask(c.who).allowed {
		return s3err.AccessDenied.For("the response shows keys, so it needs the right to %s", op)
	}
	return nil
}

// permitComparison is permit for a write or a deletion with a condition on the ETag. It is asked before the object is read, and again with the
// object, because a policy may deny reading by the object's tags.
func (c *call) permitComparison(key, version string, found *objects.Object) error {
	op := c.Op
	if op == "DeleteObjects" { // which is DeleteObject for each key or version
		op = request.DeleteObject
	}
	return c.permitOn(c.in, &effect.Effect{Op: string(op), Key: key, Version: version, Compares: true}, found)
}

// permitSettings checks that the creator of a bucket could also give it each of its settings afterwards.
func (c *call) permitSettings(b *objects.Bucket) error {
	for _, setting := range []struct {
		isSet bool
		op    request.Operation
	}{
		{b.Settings[settingTags] != "", "PutBucketTagging"}, {b.Settings[settingACL] != "", "PutBucketAcl"},
		{b.Ownership != "" && b.Ownership != c.server.ownership, "PutBucketOwnershipControls"},
		{b.Locking.Enabled, "PutObjectLockConfiguration"}, {b.Versioning != objects.Unversioned, "PutBucketVersioning"},
	} {
		if setting.isSet && !c.allowed(setting.op, "") {
			return s3err.AccessDenied.For("a new bucket with this setting needs the right to %s", setting.op)
		}
	}
	return nil
}
