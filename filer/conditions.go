package filer

import (
	"bytes"

	"weed/filer/store"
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

// checkTarget refuses a write to what is at its path: old, and what find said about it.
func (f *Filer) checkTarget(q *request, method string, old *Entry, err error) error {
	if err != nil && !isNotFound(err) {
		return err
	}
	if err == nil && old.IsDir() {
		return store.ErrIsDirectory
	}
	if !conditionsHold(q, method, old, err == nil) {
		return errPrecondition
	}
	return err
}

// conditionsHold evaluates the conditions of a change to e, or to nothing if it is not there.
func conditionsHold(q *request, method string, e *Entry, there bool) bool {
	c := &q.conditions
	if len(c.IfMatch)+len(c.IfNoneMatch)+len(c.IfUnmodifiedSince) == 0 {
		return true
	}
	etag, modified := "", int64(0)
	if there {
		etag, modified = directoryTag, e.Mtime.Unix()
		if !e.IsDir() {
			etag = e.etag()
		}
	}
	return httprange.Evaluate(method, *c, etag, modified) != httprange.PreconditionFailed
}
