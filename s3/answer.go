package s3

import (
	"encoding/xml"
	"errors"
	"net/http"

	"github.com/valyala/fasthttp"

	"weed/filer/objects"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/s3/internal/read"
	"weed/s3/internal/reply"
	"weed/s3/request"
	"weed/s3/s3err"
)

// fail responds with an error, and discards the headers that the handler has set.
func (c *exchange) fail(err error) {
	known := reply.S3Error(err)
	if known == error(s3err.NoSuchBucket) && c.In == nil {
		known = s3err.NoSuchBucket.With("BucketName", c.Bucket)
	}
	r := &c.http.Response
	r.Reset()
	r.Header.SetNoDefaultContentType(true)
	status, body := s3err.Answer(known, c.method(), c.path(), c.id)
	c.Reply.SetStatus(status)
	if body != nil && c.IsControl() { // its SDKs find the code only inside ErrorResponse
		body = append(s3err.From(known).AppendXML([]byte(xml.Header+"<ErrorResponse>"), c.path(), c.id), "</ErrorResponse>"...)
	}
	if body != nil {
		r.Header.SetContentType("application/xml")
		r.SetBodyRaw(body)
	}
	if c.Reply.Found != nil {
		read.DescribeRefusal(&c.Reply, status, c.Reply.Found)
		switch status {
		case http.StatusNotModified, http.StatusPreconditionFailed:
			c.ShowVersion(c.Reply.Found)
		case http.StatusBadRequest: // a HEAD has no other way to say that the key is the cause
			c.ShowEncryption(c.Reply.Found.Encryption)
			c.ShowVersion(c.Reply.Found)
		}
	}
	if c.Reply.Marker != nil && status != http.StatusForbidden {
		c.ShowMarker(c.Reply.Marker)
		c.Reply.SetTime("Last-Modified", c.Reply.Marker.Modified)
	}
	if c.Op == request.HeadBucket && c.In != nil { // SDKs ask without a key where a bucket is
		c.Reply.Set("x-amz-bucket-region", c.In.Region())
	}
	if errors.Is(err, objects.ErrLocked) {
		c.Reply.Set(wire.HeaderRefusal, string(wire.RefusedLocked))
	}
	if status == http.StatusServiceUnavailable {
		c.Reply.Set("Retry-After", "1")
	}
	c.logFailure(status, err)
}

// LateError implements reply.LateErrors.
func (c *exchange) LateError(err error) []byte {
	e := s3err.From(reply.S3Error(err))
	c.logFailure(e.Code.Status(), err)
	c.noteOutcome(e.Code.Status(), err)
	if c.span != nil {
		c.span.Fail(c.reason(err))
	}
	return e.AppendXML(nil, c.path(), c.id)
}

// logFailure writes into the log what is not the client's fault.
func (c *exchange) logFailure(status int, err error) {
	switch {
	case status == http.StatusServiceUnavailable:
		c.server.log.Debug("request failed", "operation", string(c.Op), "bucket", c.Bucket, "key", c.Key, "error", err)
	case status >= http.StatusInternalServerError && status != http.StatusNotImplemented:
		c.server.log.Error("request failed", "operation", string(c.Op), "bucket", c.Bucket, "key", c.Key, "request", c.id, "error", err)
	}
}

// method and path are those of the request, also when it was not understood.
func (c *exchange) method() string { return text(c.http.Method()) }
func (c *exchange) path() string {
	if c.Path != "" {
		return c.Path
	}
	return text(c.http.Request.Header.RequestURI())
}

// refuse answers what never reached handle: malformed HTTP, a head that is too long, a body that never begins, a panic.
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
	httpx.Span(ctx).Fail(why)
	id := httpx.Trace(ctx)
	_, body := s3err.Answer(code.Because("%s", why), "", "", id)
	ctx.Response.Header.Set("x-amz-request-id", id)
	ctx.SetStatusCode(status)
	ctx.Response.Header.SetContentType("application/xml")
	ctx.Response.SetBodyRaw(body)
}
