package s3

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"

	"weed/internal/http/field"
	"weed/s3/postform"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// postObject stores the file of an HTML form. Who signed its policy is the one who writes.
func (c *call) postObject() error {
	if err := c.openForm(); err != nil {
		return c.unidentified(err)
	}
	c.identify()
	if c.mustBeSigned && c.signer == "" {
		return s3err.AccessDenied.For("X-Forwarded-Host counts for a form without a policy only from an address of -trustedProxies")
	}
	var malformed error
	if text := c.Get("tagging"); text != "" { // as PutObjectTagging has it
		var tags []xmlbody.Tag
		tags, malformed = xmlbody.ReadTagging(strings.NewReader(text), xmlbody.MaxObjectTags)
		c.asked = c.askedFor()
		c.asked.tags = tagsOf(tags)
	}
	if err := cmp.Or(c.enter(operations[c.Op]), malformed); err != nil {
		return err
	}
	next, err := c.describe()
	if err != nil {
		return err
	}
	if c.asked != nil {
		next.Tags = c.asked.tags
	}
	if err := c.permitWrite(c.Op, next); err != nil {
		return err
	}
	c.noteOrigin()
	o, err := c.put(next, -1)
	if err != nil {
		return err
	}
	location := c.location(strings.TrimSuffix(c.Path, "/") + "/" + (&url.URL{Path: c.Key}).EscapedPath())
	c.setETag(o.ETag)
	c.set("Location", location)
	c.showChecksum(o)
	return c.answerForm(location, o.ETag)
}

// openForm reads a form up to its file. From then on the fields of the call are those of the form.
func (c *call) openForm() error {
	form, err := postform.Open(c.server.verifier, &c.Call, c.stream(), stored, c.now)
	if form == nil {
		return err
	}
	form.Call.Params = nil // a form says everything in its fields
	c.Call, c.body, c.signer = form.Call, form.Body, form.AccessKey
	return err
}

// answerForm answers as the form wants it: with a redirect, or a status.
func (c *call) answerForm(location, etag string) error {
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
		c.set("Location", u.String())
		return c.nothing(http.StatusSeeOther)
	}
	switch c.Get("success_action_status") {
	case "200":
		return nil
	case "201":
		c.http.SetStatusCode(http.StatusCreated)
		return c.xml(xmlbody.AppendPosted(nil, location, c.Bucket, c.Key, etag))
	}
	return c.nothing(http.StatusNoContent)
}
