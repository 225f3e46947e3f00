package httpapi

import (
	"bytes"

	"weed/filer/internal/tree"
	"weed/internal/httprange"
)

// Names of conditional fields, as fasthttp finds them without another look at their letters.
var (
	ifMatch           = []byte("If-Match")
	ifNoneMatch       = []byte("If-None-Match")
	ifModifiedSince   = []byte("If-Modified-Since")
	ifUnmodifiedSince = []byte("If-Unmodified-Since")
	ifRange           = []byte("If-Range")
	rangeField        = []byte("Range")
)

func writeConditions(r *call) httprange.Conditions {
	return httprange.Conditions{
		IfMatch:           r.listField(ifMatch),
		IfNoneMatch:       r.listField(ifNoneMatch),
		IfUnmodifiedSince: r.listField(ifUnmodifiedSince),
	}
}

// readConditions gathers the conditional fields and Range; some is false when there are none, the common case.
func readConditions(r *call) (c httprange.Conditions, some bool) {
	c = writeConditions(r)
	c.IfModifiedSince, c.Range, c.IfRange = r.listField(ifModifiedSince), r.listField(rangeField), r.listField(ifRange)
	return c, len(c.IfMatch)+len(c.IfNoneMatch)+len(c.IfModifiedSince)+len(c.IfUnmodifiedSince)+len(c.Range) > 0
}

// listField joins the lines of a field (RFC 9110 section 5.3). It is good as long as the call.
func (r *call) listField(name []byte) []byte {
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

// conditionOf returns the conditional fields of a change as a condition of the tree.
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

// directoryTag stands for the entity tag of a directory: it has none that a client could name, so only `*` matches.
const directoryTag = "\"\x00\""
