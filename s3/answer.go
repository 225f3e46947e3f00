package s3

import (
	"net/http"
	"strconv"
	"time"
	"unsafe"

	"github.com/valyala/fasthttp"

	"weed/internal/http/field"
	"weed/internal/http/httprange"
	"weed/internal/http/httpx"
	"weed/s3/request"
	"weed/s3/s3err"
)

// set adds a field to the answer, with the name as it is: SDKs show those of x-amz-meta- as they come. It leaves out
// what is no valid header: the store may hold anything, and the HTTP library does not check names.
func (c *call) set(name, value string) {
	if field.Valid(name, value) {
		c.http.Response.Header.SetCanonical(bytesOf(name), bytesOf(value))
	}
}

// bytesOf is s as bytes that nobody may change.
func bytesOf(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// setTime adds a field with a date.
func (c *call) setTime(name string, t time.Time) {
	var date [32]byte
	c.http.Response.Header.SetCanonical(bytesOf(name), httprange.AppendDate(date[:0], t.Unix()))
}

// setETag adds the entity tag, which is kept without quotes.
func (c *call) setETag(etag string) { c.set("ETag", `"`+etag+`"`) }

// xml answers with a document.
func (c *call) xml(document []byte) error {
	c.http.Response.Header.SetContentType("application/xml")
	c.http.Response.SetBodyRaw(document)
	return nil
}

// nothing answers without a body.
func (c *call) nothing(status int) error {
	c.http.SetStatusCode(status)
	return nil
}

// fail answers with an error. Fields of the answer that describe an object go.
func (c *call) fail(err error) {
	known := kindOf(err)
	if known == error(s3err.NoSuchBucket) && c.in == nil {
		known = s3err.NoSuchBucket.With("BucketName", c.Bucket)
	}
	r := &c.http.Response
	r.Reset()
	r.Header.SetNoDefaultContentType(true)
	status, body := s3err.Answer(known, c.method(), c.path(), c.id)
	c.http.SetStatusCode(status)
	if body != nil {
		r.Header.SetContentType("application/xml")
		r.SetBodyRaw(body)
	}
	if c.found != nil {
		switch status {
		case http.StatusNotModified, http.StatusPreconditionFailed:
			c.setETag(c.found.ETag)
			c.showVersion(c.found)
			c.setTime("Last-Modified", c.found.Modified)
			if status == http.StatusNotModified { // a cache renews its entry with these
				c.showStored(c.found, "Cache-Control", "Expires")
			}
		case http.StatusBadRequest: // a HEAD has no other way to say that the key is the cause
			c.showEncryption(c.found.Encryption)
			c.showVersion(c.found)
		case http.StatusRequestedRangeNotSatisfiable:
			c.set("Content-Range", string(httprange.AppendUnsatisfied(nil, c.found.Size)))
		}
	}
	if c.marker != nil && status != http.StatusForbidden {
		c.showMarker(c.marker)
		c.setTime("Last-Modified", c.marker.Modified)
	}
	if c.Op == request.HeadBucket && c.in != nil { // SDKs ask without a key where a bucket is
		c.set("x-amz-bucket-region", c.in.region())
	}
	if status == http.StatusServiceUnavailable {
		c.set("Retry-After", "1")
	}
	c.logFailure(status, err)
}

// logFailure writes into the log what is not the client's fault.
func (c *call) logFailure(status int, err error) {
	switch {
	case status == http.StatusServiceUnavailable:
		c.server.log.Debug("request failed", "operation", string(c.Op), "bucket", c.Bucket, "key", c.Key, "error", err)
	case status >= http.StatusInternalServerError && status != http.StatusNotImplemented:
		c.server.log.Error("request failed", "operation", string(c.Op), "bucket", c.Bucket, "key", c.Key, "request", c.id, "error", err)
	}
}

// method and path are those of the request, also when it was not understood.
func (c *call) method() string { return text(c.http.Method()) }
func (c *call) path() string {
	if c.Path != "" {
		return c.Path
	}
	return text(c.http.Request.Header.RequestURI())
}

// refuse answers what never became a call: malformed HTTP, a head that is too long, a body that never begins, a panic.
func refuse(ctx *fasthttp.RequestCtx, status int, why string) {
	code := s3err.InvalidRequest
	switch {
	case status == http.StatusServiceUnavailable:
		code = s3err.ServiceUnavailable
	case status >= http.StatusInternalServerError:
		code = s3err.InternalError
	case status == http.StatusRequestHeaderFieldsTooLarge:
		code = s3err.HeadTooLarge
		status = code.Status()
	case status == http.StatusRequestTimeout: // clients try again after this code, and not after InvalidRequest
		code = s3err.RequestTimeout
		status = code.Status()
	case why == httpx.EndedEarlyText:
		code = s3err.IncompleteBody
	}
	id := httpx.Trace(ctx)
	_, body := s3err.Answer(code.Because("%s", why), "", "", id)
	ctx.Response.Header.Set("x-amz-request-id", id)
	ctx.SetStatusCode(status)
	ctx.Response.Header.SetContentType("application/xml")
	ctx.Response.SetBodyRaw(body)
}

func itoa(n int64) string { return strconv.FormatInt(n, 10) }
