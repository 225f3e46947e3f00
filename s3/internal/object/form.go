package object

import (
	"net/http"
	"net/url"
	"strings"

	"weed/internal/http/field"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/request"
	"weed/s3/xmlbody"
)

// FormTags returns the tags of a form, which are a document as for PutObjectTagging. sent is false if the form has no such field.
func FormTags(form *request.Head) (tags map[string]string, sent bool, err error) {
	text := form.Get("tagging")
	if text == "" {
		return nil, false, nil
	}
	list, err := xmlbody.ReadTagging(strings.NewReader(text), xmlbody.MaxObjectTags)
	return arg.TagMap(list), true, err
}

// postObject stores the file of an HTML form. The gateway has read the form's other fields, which stand for headers.
func (h *Handlers) postObject(c *call.Request) error {
	next, err := h.Writes.Draft(c)
	if err != nil {
		return err
	}
	if tags, sent, err := FormTags(&c.Head); err != nil {
		return err
	} else if sent {
		next.Tags = tags
	}
	if err := c.Rights.PermitWrite(c.Op, next); err != nil {
		return err
	}
	o, err := h.put(c, next, -1)
	if err != nil {
		return err
	}
	location := c.Location(strings.TrimSuffix(c.Path, "/") + "/" + (&url.URL{Path: c.Key}).EscapedPath())
	c.Reply.SetETag(o.ETag)
	c.Reply.Set("Location", location)
	c.Reply.SetChecksum(o)
	return answerForm(c, location, o.ETag)
}

// answerForm responds with the redirect or the status that the form asks for.
func answerForm(c *call.Request, location, etag string) error {
	target := c.Get("success_action_redirect")
	if target == "" {
		target = c.Get("redirect")
	}
	if u, err := url.Parse(target); target != "" && err == nil && (u.Scheme == "http" || u.Scheme == "https") && field.ValidValue(target) {
		q := u.Query()
		q.Set("bucket", c.Bucket)
		q.Set("key", c.Key)
		q.Set("etag", `"`+etag+`"`)
		u.RawQuery = q.Encode()
		c.Reply.Set("Location", u.String())
		return c.Reply.Status(http.StatusSeeOther)
	}
	switch c.Get("success_action_status") {
	case "200":
		return nil
	case "201":
		c.Reply.SetStatus(http.StatusCreated)
		return c.Reply.XML(xmlbody.AppendPosted(nil, location, c.Bucket, c.Key, etag))
	}
	return c.Reply.Status(http.StatusNoContent)
}
