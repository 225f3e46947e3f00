// Package rights decides whether a client may do what its request attempts. It gathers the facts that policies ask for, and consults the
// key's rights, the bucket's policy and the ACLs. Package access evaluates the policies, and package effect names the rights for an effect.
//
// A request is checked up to three times:
//   - Admit checks the operation by the request's headers, before the body is read.
//   - Confirm repeats that check once the object or the body is known, if a policy or an ACL depends on them.
//   - The Permit methods check the effects that a handler is about to have, such as a write with tags.
package rights

import (
	"context"
	"crypto/tls"
	"errors"
	"strings"
	"sync"
	"time"

	"weed/filer/objects"
	"weed/internal/cluster/trustedtime"
	"weed/internal/http/httpx"
	"weed/s3/access"
	"weed/s3/internal/arg"
	"weed/s3/internal/settings"
	"weed/s3/request"
	"weed/s3/s3err"
)

// An Attempt says who asks for which operation in which bucket.
type Attempt struct {
	request.Call
	Client httpx.Client
	TLS    *tls.Conn          // the client's own connection; nil without TLS, and behind a proxy
	Now    time.Time          // by the machine's clock, as signatures need it
	Clock  *trustedtime.Clock // for stamps and locks; may be nil
	Signer string             // the access key of a verified signature, or ""
	Who    *access.Identity   // nil until Identify
	In     *settings.Bucket   // nil until the bucket is found
}

// A Judge checks the rights of one attempt.
type Judge struct {
	*Attempt
	facts    requestFacts
	confirms LateFacts  // the handler calls Confirm when it knows these
	lastMu   sync.Mutex // DeleteObjects asks about many keys at once
	last     refused
}

// New returns the judge of an attempt, which the caller may fill in later. ctx must not be one of objects.Judged: reading a fact
// could then start a second judgement in the middle of the first.
func New(ctx context.Context, a *Attempt, buckets *objects.Buckets) Judge {
	return Judge{Attempt: a, facts: requestFacts{Attempt: a, ctx: ctx, buckets: buckets}}
}

// Identify sets the identity of the client.
func (j *Judge) Identify(who *access.Identity) { j.Who = who.For(&j.facts) }

// BodyAsks tells the judge what the request's document asks for. It replaces what the headers ask for.
func (j *Judge) BodyAsks(a Asked) { j.facts.asked = &a }

// FormAsks tells the judge the tags of a form. The form's other fields count as headers.
func (j *Judge) FormAsks(tags map[string]string) {
	j.facts.asked = j.facts.askedFor()
	j.facts.asked.Tags = tags
}

// Begin starts the checks in j.In, and discards the results for other settings. confirms are the facts that the handler learns later.
func (j *Judge) Begin(confirms LateFacts) {
	j.confirms, j.facts.provisional, j.facts.undecided = confirms, false, nil
	j.last = refused{}
}

// Allowed reports whether the client may do op in this bucket. For listings key is their prefix.
func (j *Judge) Allowed(op request.Operation, key string) bool { return j.AllowedVersion(op, key, "") }

// AllowedVersion is Allowed for a request that may name a version.
func (j *Judge) AllowedVersion(op request.Operation, key, version string) bool {
	q := question{in: j.In, op: op, key: key, version: version, facts: &j.facts}
	if key == j.Key {
		q.object = j.facts.subject
	}
	return j.ask(&q).allowed
}

// ownQuestion returns the question whether the client may do the request's own operation.
func (j *Judge) ownQuestion() question {
	switch {
	case j.Key != "":
		return question{in: j.In, op: j.Op, key: j.Key, version: arg.VersionID(j.Params), facts: &j.facts}
	case j.facts.lists():
		return question{in: j.In, op: j.Op, key: j.Params.Get("prefix"), facts: &j.facts}
	}
	return question{in: j.In, op: j.Op, facts: &j.facts}
}

// Admit is the first check of a request's own operation. Its result may be provisional, if it depends on the object or on the body.
// The handler then calls Confirm before it shows or changes anything.
func (j *Judge) Admit() bool {
	q := j.ownQuestion()
	j.facts.deferring = j.confirms
	a := j.ask(&q)
	j.facts.deferring = 0
	if !a.allowed && j.confirms&OfObject != 0 && q.mayChangeWithACL(a) {
		j.facts.provisional = true
		return true
	}
	return a.allowed || j.admitsSpacedSource()
}

// admitsSpacedSource tries the second reading of a copy source with a +. The handler calls AdmitWithSource for the reading that it takes.
func (j *Judge) admitsSpacedSource() bool {
	if j.facts.source != nil || j.Op != request.CopyObject && j.Op != request.UploadPartCopy {
		return false
	}
	defer func() { j.facts.source = nil }()
	from, found := arg.SpacedSource(j.Get(arg.CopySource))
	return found && j.AdmitWithSource(from)
}

// Source returns the source of a copy, as it was judged.
func (j *Judge) Source() (request.Source, error) { return j.facts.copySource() }

// AdmitWithSource repeats Admit for a copy that reads another key than its header names. A policy's condition must see the key that is read.
func (j *Judge) AdmitWithSource(from request.Source) bool {
	j.facts.source = &from
	return j.Admit()
}

// IsProvisional reports whether the result of Admit depends on the object or on the body.
func (j *Judge) IsProvisional() bool { return j.facts.provisional }

// Confirm checks a provisional request again. o is the object or version that it has found, or nil.
func (j *Judge) Confirm(o *objects.Object) error {
	// An operation on a lock was admitted without the object's tags. A Deny may name them.
	mayChange := j.facts.provisional || o != nil && len(o.Tags) > 0 && j.confirms&OfObject == 0
	if j.facts.subject = o; !mayChange || j.AllowedVersion(j.Op, j.Key, arg.VersionID(j.Params)) {
		return nil
	}
	return j.Denied()
}

// ConfirmRead is Confirm for the result of a read. Only a client that could read or list a key may learn that the key is missing.
func (j *Judge) ConfirmRead(o *objects.Object, err error) (*objects.Object, error) {
	missing := errors.Is(err, objects.ErrNoKey) || errors.Is(err, objects.ErrNoVersion)
	if err == nil || errors.Is(err, objects.ErrDeleteMarker) || missing && j.facts.provisional && !j.MayList(j.Key) {
		if refusal := j.Confirm(o); refusal != nil {
			return nil, refusal
		}
	}
	return o, err
}

// Refusal returns the error for a request that Admit has refused.
func (j *Judge) Refusal(cache *settings.Cache) error {
	if j.facts.undecided != nil {
		return j.facts.undecided
	}
	// rclone and others create the bucket before each upload, and go on only if they hear that it exists. A key that may write into
	// the bucket knows that anyway.
	if j.Op == request.CreateBucket && j.Signer != "" {
		if in, err := cache.Read(j.facts.ctx, j.Bucket); err == nil && access.AllowedSomewhere(j.Who, in.Policy, request.PutObject, j.Bucket) {
			return s3err.BucketAlreadyOwnedByYou.Because("The bucket exists, and this key may write into it.").With("BucketName", j.Bucket)
		}
	}
	q := j.ownQuestion()
	j.facts.deferring = j.confirms // as in Admit
	defer func() { j.facts.deferring = 0 }()
	if v := j.ask(&q); j.Signer != "" && v.Denied() {
		return s3err.AccessDenied.Because("%s", v.Refusal(j.Who, q.op, q.target(), j.Bucket, j.Key))
	}
	return j.Denied()
}

// unsigned are AWS's messages for these operations without a signature.
var unsigned = map[request.Operation]string{
	request.CreateBucket:            "Anonymous users cannot invoke this API. Please authenticate.",
	"PutBucketAcl":                  "Anonymous users cannot invoke this API. Please authenticate.",
	"PutObjectAcl":                  "Anonymous users cannot invoke this API. Please authenticate.",
	"CreateMultipartUpload":         "Anonymous users cannot initiate multipart uploads. Please authenticate.",
	request.CopyObject:              "Anonymous users cannot copy objects. Please authenticate.",
	"PutBucketOwnershipControls":    "s3:PutBucketOwnershipControls does not support Anonymous requests!",
	"SelectObjectContent":           "Anonymous users cannot invoke this API. Please authenticate.",
	"DeleteBucketOwnershipControls": "s3:PutBucketOwnershipControls does not support Anonymous requests!",
	"GetBucketOwnershipControls":    "s3:GetBucketOwnershipControls does not support Anonymous requests!",
}

// Denied returns AccessDenied for the operation, without a reason.
func (j *Judge) Denied() error {
	if text := unsigned[j.Op]; text != "" && j.Who.Name == access.Anonymous {
		return s3err.AccessDenied.Because("%s", text)
	}
	return s3err.AccessDenied
}

// MayList reports whether some listing that the client may ask for would show the key.
func (j *Judge) MayList(key string) bool {
	dir := key[:strings.LastIndexByte(key, '/')+1]
	for _, l := range []struct{ prefix, delimiter string }{{"", ""}, {key, ""}, {key, "/"}, {dir, ""}, {dir, "/"}} {
		facts := assuming{&j.facts, map[string]string{"s3:prefix": l.prefix, "s3:delimiter": l.delimiter}}
		if q := (question{in: j.In, op: request.ListObjectsV2, key: l.prefix, facts: facts}); j.ask(&q).allowed {
			return true
		}
	}
	return false
}

// MaySee reports whether a listing of buckets shows a bucket to the client.
func (j *Judge) MaySee(b *objects.Bucket) bool { return settings.IsListed(b, j.Who, &j.facts) }
