package read

import (
	"strings"

	"weed/filer/objects"
	"weed/internal/bucket/etag"
	"weed/internal/http/httprange"
	"weed/s3/request"
	"weed/s3/s3err"
)

// Conditions are the four conditional headers of a read, or of a copy's source.
type Conditions struct{ match, noneMatch, modifiedSince, unmodifiedSince string }

// ConditionsOf reads the conditional headers whose names begin with prefix.
func ConditionsOf(h *request.Head, prefix string) Conditions {
	return Conditions{h.Get(prefix + "if-match"), h.Get(prefix + "if-none-match"), h.Get(prefix + "if-modified-since"), h.Get(prefix + "if-unmodified-since")}
}

// Check returns NotModified or PreconditionFailed if a condition does not hold. An entity tag takes precedence over a date.
func (w *Conditions) Check(o *objects.Object) error {
	if *w == (Conditions{}) {
		return nil
	}
	modified := o.Modified.Unix()
	if w.match != "" {
		if !HasETag(w.match, o.ETag) {
			return Failed("If-Match")
		}
	} else if date, ok := httprange.ParseDate([]byte(w.unmodifiedSince)); ok && modified > date {
		return Failed("If-Unmodified-Since")
	}
	if w.noneMatch != "" {
		if HasETag(w.noneMatch, o.ETag) {
			return s3err.NotModified
		}
	} else if date, ok := httprange.ParseDate([]byte(w.modifiedSince)); ok && modified <= date {
		return s3err.NotModified
	}
	return nil
}

// Failed returns the error for a condition that does not hold.
func Failed(condition string) error { return s3err.PreconditionFailed.With("Condition", condition) }

// HasETag reports whether a list of entity tags holds the wanted tag or a star.
func HasETag(list, wanted string) bool {
	for tag := range strings.SplitSeq(list, ",") {
		if bare, isStar := etag.Read(tag); isStar || bare == wanted {
			return true
		}
	}
	return false
}
