package s3

import (
	"errors"
	"strings"

	"weed/filer/objects"
	"weed/s3/access"
	"weed/s3/request"
	"weed/s3/s3err"
)

// allowed reports whether the client may do op in this bucket. For listings key is their prefix.
func (c *call) allowed(op request.Operation, key string) bool { return c.allowedVersion(op, key, "") }

// allowedVersion is allowed for a request that may name a version.
func (c *call) allowedVersion(op request.Operation, key, version string) bool {
	q := question{in: c.in, op: op, key: key, version: version, facts: c}
	if key == c.Key {
		q.object = c.subject
	}
	return q.ask(c.who).allowed
}

// ownQuestion asks for the request's own operation.
func (c *call) ownQuestion() question {
	switch {
	case c.Key != "":
		return question{in: c.in, op: c.Op, key: c.Key, version: c.versionID(), facts: c}
	case c.lists():
		return question{in: c.in, op: c.Op, key: c.Params.Get("prefix"), facts: c}
	}
	return question{in: c.in, op: c.Op, facts: c}
}

// admitted is the first check of a request's own operation. Its result may be provisional, if it depends on the object or on the body.
// The handler then calls confirm before it shows or changes anything.
func (c *call) admitted() bool {
	op := operations[c.Op]
	q := c.ownQuestion()
	c.deferring = op.confirms
	a := q.ask(c.who)
	c.deferring = 0
	if !a.allowed && op.confirms&ofObject != 0 && q.mayChangeWithACL(a) {
		c.provisional = true
		return true
	}
	return a.allowed
}

// confirm checks a provisional request again. o is the object or version that it has found, or nil.
func (c *call) confirm(o *objects.Object) error {
	// An operation on a lock was admitted without the object's tags. A Deny may name them.
	mayChange := c.provisional || o != nil && len(o.Tags) > 0 && operations[c.Op].confirms&ofObject == 0
	if c.subject = o; !mayChange || c.allowedVersion(c.Op, c.Key, c.versionID()) {
		return nil
	}
	return c.denied()
}

// confirmed is confirm for the result of a read. That a key is missing is told only to those who would get the object or a listing.
func (c *call) confirmed(o *objects.Object, err error) (*objects.Object, error) {
	missing := errors.Is(err, objects.ErrNoKey) || errors.Is(err, objects.ErrNoVersion)
	if err == nil || errors.Is(err, objects.ErrDeleteMarker) || missing && c.provisional && !c.mayList(c.Key) {
		if refusal := c.confirm(o); refusal != nil {
			return nil, refusal
		}
	}
	return o, err
}

// A question asks for a right. Statements and the rights of the key are asked first, and then ACLs.
type question struct {
	in           *bucket
	op           request.Operation
	key, version string
	facts        access.Facts
	object       *objects.Object // whose ACL counts; may be nil
}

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
	d := access.Decide(who.For(facts), q.in.policy.For(facts), q.op, q.target(), q.in.Name, q.key)
	return verdict{d, d.Allowed || !d.Denied() && q.grantedByACL(who)}
}

// refusal returns the error for an operation that the client may not do. rclone and others create the bucket before each upload, and
// go on only if they hear that it exists. A key that may write into the bucket knows that anyway.
func (c *call) refusal() error {
	if c.undecided != nil {
		return c.undecided
	}
	if c.Op == request.CreateBucket && c.signer != "" {
		if in, err := c.server.settings.Read(c.ctx, c.Bucket); err == nil && access.AllowedSomewhere(c.who, in.policy, request.PutObject, c.Bucket) {
			return s3err.BucketAlreadyOwnedByYou.Because("The bucket exists, and this key may write into it.").With("BucketName", c.Bucket)
		}
	}
	q := c.ownQuestion()
	c.deferring = operations[c.Op].confirms // as in admitted
	defer func() { c.deferring = 0 }()
	if v := q.ask(c.who); c.signer != "" && v.Denied() {
		return s3err.AccessDenied.Because("%s", v.Refusal(c.who, q.op, q.target(), c.Bucket, c.Key))
	}
	return c.denied()
}

// mayList reports whether some listing that the client may ask for would show the key.
func (c *call) mayList(key string) bool {
	dir := key[:strings.LastIndexByte(key, '/')+1]
	for _, l := range []struct{ prefix, delimiter string }{{"", ""}, {key, ""}, {key, "/"}, {dir, ""}, {dir, "/"}} {
		facts := assuming{c, map[string]string{"s3:prefix": l.prefix, "s3:delimiter": l.delimiter}}
		if q := (question{in: c.in, op: request.ListObjectsV2, key: l.prefix, facts: facts}); q.ask(c.who).allowed {
			return true
		}
	}
	return false
}
