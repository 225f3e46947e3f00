// Package reply writes the responses of the gateway: headers, documents and streams, and the S3 error for each failure below the gateway.
// It knows nothing of the request.
package reply

import (
	"bytes"
	"io"
	"sync"
	"time"
	"unsafe"

	"github.com/valyala/fasthttp"

	"weed/filer/objects"
	"weed/internal/http/budget"
	"weed/internal/http/field"
	"weed/internal/http/httprange"
	"weed/internal/http/httpx"
	"weed/s3/xmlbody"
)

// A Writer fills in one response.
type Writer struct {
	http *fasthttp.RequestCtx
	late LateErrors

	// What the handler has met, for the headers of an error response and for the audit log.
	Found   *objects.Object   // by a read, also if its conditions fail
	Marker  *objects.Object   // the delete marker that a read has met
	Deleted []xmlbody.Deleted // by DeleteObjects

	pending bool
}

// To returns the writer of a request's response. Only Slowly and long streams need late.
func To(ctx *fasthttp.RequestCtx, late LateErrors) Writer { return Writer{http: ctx, late: late} }

// Set adds a header, and keeps the case of its name, because SDKs show the names of metadata as they arrive.
// It skips an invalid header: the store may hold anything, and the HTTP library does not check names.
func (w *Writer) Set(name, value string) {
	if field.Valid(name, value) {
		w.http.Response.Header.SetCanonical(bytesOf(name), bytesOf(value))
	}
}

// bytesOf returns the bytes of s without a copy. They must not be changed.
func bytesOf(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// SetTime adds a header with a date.
func (w *Writer) SetTime(name string, t time.Time) {
	var date [32]byte
	w.http.Response.Header.SetCanonical(bytesOf(name), httprange.AppendDate(date[:0], t.Unix()))
}

// SetETag adds the entity tag, which is stored without quotes.
func (w *Writer) SetETag(etag string) { w.Set("ETag", `"`+etag+`"`) }

// SetChecksum adds an object's checksum and its type.
func (w *Writer) SetChecksum(o *objects.Object) {
	if sum := Checksum(o); sum.Algorithm != 0 {
		w.Set(sum.Algorithm.Header(), sum.Text)
		w.Set("x-amz-checksum-type", string(sum.Type))
	}
}

// SetPartChecksum adds a part's checksum.
func (w *Writer) SetPartChecksum(part *objects.Part) {
	if sum := Checksum(&part.Object); sum.Algorithm != 0 {
		w.Set(sum.Algorithm.Header(), sum.Text)
	}
}

// SetStatus sets the status, which is 200 by default.
func (w *Writer) SetStatus(status int) { w.http.SetStatusCode(status) }

// Status ends a handler with a status and no body. It returns nil.
func (w *Writer) Status(status int) error {
	w.http.SetStatusCode(status)
	return nil
}

// XML ends a handler with a document. It returns nil.
func (w *Writer) XML(document []byte) error {
	w.http.Response.Header.SetContentType("application/xml")
	w.http.Response.SetBodyRaw(document)
	return nil
}

// JSON ends a handler with a document. It returns nil.
func (w *Writer) JSON(document string) error {
	w.http.Response.Header.SetContentType("application/json")
	w.http.Response.SetBodyString(document)
	return nil
}

// Stream sends length bytes of body after the handler has returned, and closes body. For a HEAD, body is nil.
func (w *Writer) Stream(body io.ReadCloser, length int64) {
	if body == nil {
		w.http.Response.SkipBody = true
		w.http.Response.Header.SetContentLength(int(length))
		return
	}
	if length > shortBytes { // a short body has all but arrived when it is open
		body = w.late.Watch(body)
	}
	w.http.Response.SetBodyStream(body, int(length))
}

// shortBytes is a document that the socket takes at once.
const shortBytes = 32 << 10

// ReleaseWhenSent gives units of a budget back when the client has the document of XML, or at once if there is no long document.
// A slow client loses its connection if other requests wait for the budget.
func (w *Writer) ReleaseWhenSent(all *budget.Responses, units int64) {
	document := w.http.Response.Body()
	if len(document) <= shortBytes || units == 0 {
		all.Release(units)
		return
	}
	end := all.Watch(httpx.CutIfSlow(w.http), func() { all.Release(units) })
	w.Stream(heldDocument{bytes.NewReader(document), sync.OnceFunc(end)}, int64(len(document)))
}

type heldDocument struct {
	*bytes.Reader
	end func()
}

func (d heldDocument) Close() error {
	d.end()
	return nil
}
