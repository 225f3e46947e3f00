package rights

import (
	"strings"
	"time"

	"weed/filer/objects"
	"weed/internal/bucket/acl"
	"weed/s3/access"
	"weed/s3/internal/arg"
	"weed/s3/request"
)

// Conditions name headers, but an effect may come from somewhere else. The facts in this file describe the effect.

// ofWrite are the facts of a write, with the tags and the lock that the object really gets.
type ofWrite struct {
	access.Facts
	asked Asked
	now   time.Time
}

// Fact implements access.Facts.
func (w *ofWrite) Fact(key string) (string, bool) {
	if value, found := w.asked.fact(key, w.now); found || access.IsRequestTagKey(key) {
		return value, found
	}
	return w.Facts.Fact(key)
}

// factsOfWrite returns the facts for a new object.
func (r *requestFacts) factsOfWrite(next *objects.Object) access.Facts {
	// A completion and a rewind write what an earlier request has described.
	inherits := r.Op == request.CompleteMultipartUpload || !r.writes()
	w := &ofWrite{Facts: r.factsOfACL(r, r.In.Shared(next), inherits), asked: Asked{Tags: next.Tags}, now: r.Now}
	if !inherits {
		return w
	}
	w.Facts = assuming{w.Facts, map[string]string{creationKey: "true"}}
	if w.asked.Mode = next.Lock.Mode; next.Lock.Mode != "" {
		w.asked.Until = next.Lock.Until.Format(time.RFC3339Nano)
	}
	if next.Lock.Hold {
		w.asked.Hold = "ON"
	}
	if next.StorageClass != "" {
		w.Facts = assuming{w.Facts, map[string]string{"s3:x-amz-storage-class": next.StorageClass}}
	}
	return w
}

// factsOfACL adds the headers that would have the same effect as the grants to others. So a Deny of public-read also refuses that
// grant in a document. With inherits, the request's own headers say nothing about the grants.
func (r *requestFacts) factsOfACL(facts access.Facts, grants acl.List, inherits bool) access.Facts {
	if len(grants) == 0 || !inherits && r.Get("x-amz-acl") != "" {
		return facts
	}
	headers := map[string]string{}
	if name := grants.CannedName(); name != "" {
		if headers["s3:x-amz-acl"] = name; inherits { // a policy may allow that name, and deny all headers with grants
			return assuming{facts, headers}
		}
	}
	for _, g := range arg.GrantHeaders {
		if grantees := grants.Grantees(g.Permission); grantees != "" && (inherits || r.Get(g.Name) == "") {
			headers["s3:"+g.Name] = grantees
		}
	}
	return assuming{facts, headers}
}

// ofPlainRead are the facts that a write's read would have as a request of its own. The write's headers must not open what a GET can't.
type ofPlainRead struct {
	access.Facts
	customerAlgorithm string // with which the source of a copy is read
}

func (r *requestFacts) factsOfRead(facts access.Facts) access.Facts {
	plain := ofPlainRead{Facts: facts}
	if r.Op == request.CopyObject || r.Op == request.UploadPartCopy {
		plain.customerAlgorithm = r.Get(arg.SourceKey.Algorithm)
	}
	return plain
}

// Fact implements access.Facts.
func (r ofPlainRead) Fact(key string) (string, bool) {
	switch {
	case key == "s3:"+arg.CustomerAlgorithm:
		return r.customerAlgorithm, r.customerAlgorithm != ""
	case key == "s3:tlsversion", key == "s3:signatureversion": // a read by this client would have the same values
	case key == "s3:authtype":
		value, found := r.Facts.Fact(key)
		return value, found && value != "POST" // no form reads
	case strings.HasPrefix(key, "s3:") && !strings.HasPrefix(key, access.ExistingTagKey):
		return "", false
	}
	return r.Facts.Fact(key)
}

// ofListed are the facts that a read of a listed object would have as a request of its own.
type ofListed struct{ access.Facts }

// Fact implements access.Facts.
func (l ofListed) Fact(key string) (string, bool) {
	if isOfListing(key) {
		return "", false
	}
	return l.Facts.Fact(key)
}

func isOfListing(key string) bool {
	return key == "s3:prefix" || key == "s3:delimiter" || key == "s3:max-keys"
}
