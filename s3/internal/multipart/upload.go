package multipart

import (
	"net/http"
	"net/url"
	"time"

	"weed/filer/objects"
	"weed/s3/checksum"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

func (h *Handlers) createUpload(c *call.Request) error {
	next, err := h.Writes.Describe(c)
	if err != nil {
		return err
	}
	kind := c.Get("x-amz-checksum-type")
	if _, err := checksum.ReadType(kind); err != nil {
		return err
	}
	if name := c.Get("x-amz-checksum-algorithm"); name != "" {
		a, err := checksum.ByName(name)
		if err != nil {
			return err
		}
		t, err := a.TypeOf(kind)
		if err != nil {
			return err
		}
		next.Checksums = []objects.Checksum{{Algorithm: a.Name(), Composite: t == checksum.Composite}}
		c.Reply.Set("x-amz-checksum-algorithm", a.Name())
		c.Reply.Set("x-amz-checksum-type", string(t))
	} else if kind != "" {
		return s3err.InvalidRequest.Because("The x-amz-checksum-type header can only be used with the x-amz-checksum-algorithm header.")
	}
	for _, name := range arg.UploadHeaders {
		if value := c.Get(name); value != "" {
			next.Headers[name] = value
		}
	}
	shown, err := h.Buckets.Keys().Chosen(c.Ctx, &c.In.Bucket, next.Encryption)
	if err != nil {
		return err
	}
	id, err := h.Buckets.Begin(c.Ctx, c.Bucket, next)
	if err != nil {
		return err
	}
	showAbortDate(c, c.Clock.Stamp(c.Now))
	c.ShowEncryption(shown)
	return c.Reply.XML(xmlbody.AppendUpload(nil, c.Bucket, c.Key, id))
}

// showAbortDate says when a rule aborts the upload of the request.
func showAbortDate(c *call.Request, begun time.Time) {
	if due := c.In.Schedule.Upload(c.Key, begun); !due.At.IsZero() {
		c.Reply.SetTime("x-amz-abort-date", due.At)
		c.Reply.Set("x-amz-abort-rule-id", url.PathEscape(due.Rule))
	}
}

func (h *Handlers) abortUpload(c *call.Request) error {
	if err := h.Buckets.Abort(c.Ctx, c.Bucket, c.Key, arg.UploadID(c.Params)); err != nil {
		return err
	}
	return c.Reply.Status(http.StatusNoContent)
}
