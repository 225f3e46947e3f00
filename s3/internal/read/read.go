// Package read turns an object into an HTTP response: it evaluates conditions and ranges, sets the object's headers, and streams the content.
// It needs no S3 request, and checks no rights: its caller does that in Query.Check.
package read

import (
	"cmp"
	"context"
	"io"
	"net/http"

	"weed/filer/objects"
	"weed/internal/http/httprange"
	"weed/s3/internal/arg"
	"weed/s3/internal/reply"
)

// A Query names an object, and says what is wanted of it.
type Query struct {
	Bucket, Key string
	VersionID   string // "" for the current object
	Selection
	HeadOnly bool // the content is not opened
	// Check is called with the object before the conditions are evaluated, so that a refused client learns nothing from a 304 or a 412.
	// It may be called again, if the object is replaced meanwhile.
	Check func(*objects.Object) error
}

// Content is the selected range of an object.
type Content struct {
	Object *objects.Object
	httprange.Range
	partial bool          // the response is a 206
	body    io.ReadCloser // nil with HeadOnly
}

// Open finds an object and opens the selected range. After a success the caller calls Send or Close.
// With objects.ErrDeleteMarker, the result's Object is the marker.
func Open(ctx context.Context, buckets *objects.Buckets, q *Query) (content Content, err error) {
	choose := func(o *objects.Object) (start, length int64, err error) {
		if err = q.Check(o); err == nil {
			content.Range, content.partial, err = q.choose(o)
		}
		return content.Start, content.Length, cmp.Or(err, httprange.CheckLength(content.Length))
	}
	if !q.HeadOnly {
		content.Object, content.body, err = buckets.Versions().Get(ctx, q.Bucket, q.Key, q.VersionID, choose)
	} else if content.Object, err = buckets.Versions().Head(ctx, q.Bucket, q.Key, q.VersionID); err == nil {
		_, _, err = choose(content.Object)
	}
	return content, err
}

// Close gives up a content that is not sent.
func (n *Content) Close() {
	if n.body != nil {
		_ = n.body.Close() // nothing was read
	}
}

// Describe sets the standard HTTP headers of the object. The caller may replace them before Send.
func (n *Content) Describe(w *reply.Writer) {
	setValidators(w, n.Object)
	w.Set("Accept-Ranges", "bytes")
	SetStored(w, n.Object, arg.StoredHeaders[:]...)
}

// Send sets the range and the length, and hands the content to the response.
func (n *Content) Send(w *reply.Writer) {
	if n.partial {
		w.SetStatus(http.StatusPartialContent)
		w.Set("Content-Range", string(httprange.AppendContentRange(nil, n.Range, n.Object.Size)))
	}
	w.Stream(n.body, n.Length)
}

// DescribeRefusal sets the headers that HTTP wants when a condition or a range has refused the read of o.
func DescribeRefusal(w *reply.Writer, status int, o *objects.Object) {
	switch status {
	case http.StatusNotModified: // a cache renews its entry with these
		setValidators(w, o)
		SetStored(w, o, "Cache-Control", "Expires")
	case http.StatusPreconditionFailed:
		setValidators(w, o)
	case http.StatusRequestedRangeNotSatisfiable:
		w.Set("Content-Range", string(httprange.AppendUnsatisfied(nil, o.Size)))
	}
}

func setValidators(w *reply.Writer, o *objects.Object) {
	w.SetETag(o.ETag)
	w.SetTime("Last-Modified", o.Modified)
}

// SetStored sets the named headers that the object has. It never sets all: an imported object may have one such as Set-Cookie.
func SetStored(w *reply.Writer, o *objects.Object, names ...string) {
	for _, name := range names {
		if value := o.Headers[name]; value != "" {
			w.Set(name, value)
		}
	}
}
