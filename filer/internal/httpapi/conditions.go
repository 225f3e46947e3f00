package httpapi

import (
	"bytes"

	"weed/filer/internal/tree"
	"weed/internal/http/httprange"
)

// Names of the conditional headers in canonical form, so that fasthttp need not normalize them.
var (
	ifMatch           = []byte("If-Match")
	ifNoneMatch       = []byte("If-None-Match")
	ifModifiedSince   = []byte("If-Modified-Since")
	ifUnmodifiedSince = []byte("If-Unmodified-Since")
	ifRange           = []byte("If-Range")
	rangeHeader       = []byte("Range")
)

func writeConditions(r *call) httprange.Conditions {
	return httprange.Conditions{
		IfMatch:           r.listHeader(ifMatch),
		IfNoneMatch:       r.listHeader(ifNoneMatch),
		IfUnmodifiedSince: r.listHeader(ifUnmodifiedSince),
	}
}

// compares reports whether the conditions of a write ask about the ETag or the time of what is there. A star asks only whether it exists.
func compares(r *call) bool {
	c := writeConditions(r)
	isTag := func(list []byte) bool { return len(list) > 0 && string(list) != "*" }
	return isTag(c.IfMatch) || isTag(c.IfNoneMatch) || len(c.IfUnmodifiedSince) > 0
}

// readConditions collects the conditional headers and Range. some is false if there are none, which is the common case.
func readConditions(r *call) (c httprange.Conditions, some bool) {
	c = writeConditions(r)
	c.IfModifiedSince, c.Range, c.IfRange = r.listHeader(ifModifiedSince), r.listHeader(rangeHeader), r.listHeader(ifRange)
	return c, len(c.IfMatch)+len(c.IfNoneMatch)+len(c.IfModifiedSince)+len(c.IfUnmodifiedSince)+len(c.Range) > 0
}

// listHeader joins the lines of a header (RFC 9110 section 5.3). The result is valid until the call ends.
func (r *call) listHeader(name []byte) []byte {
	h := &r.http.Request.Header
	first := h.PeekCanonical(name)
	if len(first) == 0 {
		return nil
	}
	if lines := h.PeekAll(string(name)); len(lines) > 1 {
		return bytes.Join(lines, []byte(", "))
	}
	return first
}

// conditionOf converts the conditional headers of a write into a tree.Condition.
func conditionOf(r *call) tree.Condition {
	c := writeConditions(r)
	if len(c.IfMatch)+len(c.IfNoneMatch)+len(c.IfUnmodifiedSince) == 0 {
		return nil
	}
	return func(e *tree.Entry) bool {
		etag, modified := "", int64(0)
		if e != nil {
			if etag, modified = directoryTag, e.Mtime.Unix(); !e.IsDir() {
				etag = e.ETag()
			}
		}
		return httprange.Evaluate(r.method, c, etag, modified) != httprange.PreconditionFailed
	}
}

// directoryTag is the entity tag of every directory. No client can send it, so only `*` matches.
const directoryTag = "\"\x00\""
