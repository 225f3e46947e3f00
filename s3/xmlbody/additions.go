package xmlbody

import (
	"io"
	"strconv"
	"time"
)

// This file has the documents of the operations that only this server has.

// Quota is the document of a bucket's quota. A limit of 0 is none.
type Quota struct {
	Bytes, Objects         int64
	UsedBytes, UsedObjects int64 // only in a response, and only with a limit
}

// ReadQuota reads BucketQuota.
func ReadQuota(r io.Reader) (Quota, error) {
	bytes, objects, used := new(int64), new(int64), new(int64)
	root, err := decode(r, config("BucketQuota"))
	if err == nil { // a client may send a response back
		err = root.each(fields{"Bytes": number(&bytes), "Objects": number(&objects), "UsedBytes": number(&used), "UsedObjects": number(&used)})
	}
	if err == nil && (*bytes < 0 || *objects < 0) {
		err = invalid("Bytes and Objects are 0 for no limit, or more")
	}
	return Quota{Bytes: *bytes, Objects: *objects}, err
}

// AppendXML appends the answer to GetBucketQuota.
func (q *Quota) AppendXML(dst []byte) []byte {
	w := root(dst, "BucketQuota")
	w.num("Bytes", q.Bytes)
	w.num("Objects", q.Objects)
	if q.Bytes != 0 || q.Objects != 0 {
		w.num("UsedBytes", q.UsedBytes)
		w.num("UsedObjects", q.UsedObjects)
	}
	w.close("BucketQuota")
	return w.text
}

// LeadingSlash says whether a bucket drops the slashes at the start of a key.
type LeadingSlash struct{ Drop bool }

// ReadLeadingSlash reads LeadingSlash.
func ReadLeadingSlash(r io.Reader) (LeadingSlash, error) {
	text, err := ReadOnlyField(r, "LeadingSlash", "Drop")
	if err == nil && (text == nil || *text != "true" && *text != "false") {
		err = invalid("Drop is true or false")
	}
	return LeadingSlash{Drop: err == nil && *text == "true"}, err
}

// AppendXML appends the document.
func (s LeadingSlash) AppendXML(dst []byte) []byte {
	return AppendNested(dst, strconv.FormatBool(s.Drop), "LeadingSlash", "Drop")
}

// Plan is one step of a rewind, or of the dry run of lifecycle rules. Its keys and Next are percent-encoded.
type Plan struct {
	Began   time.Time // of the step
	Next    string    // the marker of the next step; "" after the last
	Entries []Planned
	// Entries beyond a limit are only counted.
	Omitted, OmittedBytes int64
}

// Planned is what happens to a key, a version or an upload.
type Planned struct {
	Action, Key string
	ID          string // of the version or the upload, if any
	Replaces    string // the version that is current before a rewind, if any
	Rule        string // of lifecycle
	Size        int64
}

// AppendXML appends the answer.
func (p *Plan) AppendXML(dst []byte) []byte {
	w := root(dst, "Plan")
	w.url = true
	w.time("Began", p.Began)
	w.optionalKey("NextMarker", p.Next)
	for i := range p.Entries {
		e := &p.Entries[i]
		w.open("Entry")
		w.str("Action", e.Action)
		w.key("Key", e.Key)
		w.optional("Id", e.ID)
		w.optional("Rule", e.Rule)
		w.num("Size", e.Size)
		w.optional("Replaces", e.Replaces)
		w.close("Entry")
	}
	w.optionalNum("Omitted", p.Omitted)
	w.optionalNum("OmittedBytes", p.OmittedBytes)
	w.close("Plan")
	return w.text
}

// AppendExplanation appends the answer to the question why a request is allowed or refused.
func AppendExplanation(dst []byte, user string, allowed bool, reason string) []byte {
	w := root(dst, "Explanation")
	w.str("User", user)
	w.str("Allowed", strconv.FormatBool(allowed))
	w.str("Reason", reason)
	w.close("Explanation")
	return w.text
}
