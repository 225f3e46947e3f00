package s3

import (
	"net/http"
	"net/url"
	"strings"

	"weed/s3/postform"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// postObject stores the file of an HTML form. Who signed its policy is the one who writes.
func (c *call) postObject() error {
	form, err := postform.Open(c.server.verifier, &c.Call, c.stream(), stored, c.now)
	if err != nil {
		return c.unidentified(err)
	}
	head := []request.Field{{Name: "origin", Value: c.Get("origin")}} // answerOrigin looks for it, and policies for the others
	for _, name := range []string{"referer", "user-agent"} {
		if value, found := c.Lookup(name); found {
			head = append(head, request.Field{Name: name, Value: value})
		}
	}
	path, host := c.Path, c.Host
	c.Call, c.body = form.Call, form.Body
	c.identify(form.AccessKey)
	c.Fields = append(c.Fields, head...)
	if err := c.enter(); err != nil {
		return err
	}
	if !c.allowed(request.PostObject, c.Key) {
		return s3err.AccessDenied
	}
	next, err := c.describe()
	if err != nil {
		return err
	}
	if text := c.Get("tagging"); text != "" { // as PutObjectTagging has it
		tags, err := xmlbody.ReadTagging(strings.NewReader(text), xmlbody.MaxObjectTags)
		if err != nil {
			return err
		}
		if !c.allowed("PutObjectTagging", c.Key) {
			return s3err.AccessDenied
		}
		next.Tags = tagsOf(tags)
	}
	o, err := c.put(next, -1)
	if err != nil {
		return err
	}
	c.Path, c.Host = strings.TrimSuffix(path, "/")+"/"+(&url.URL{Path: c.Key}).EscapedPath(), host
	c.setETag(o.ETag)
	c.set("Location", c.location())
	return c.answerForm(o.ETag)
}

// answerForm answers as the form wants it: with a redirect, or a status.
func (c *call) answerForm(etag string) error {
	target := c.Get("success_action_redirect")
	if target == "" {
		target = c.Get("redirect")
	}
	if u, err := url.Parse(target); target != "" && err == nil && (u.Scheme == "http" || u.Scheme == "https") && isFieldText(target) {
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
		return c.xml(xmlbody.AppendPosted(nil, c.location(), c.Bucket, c.Key, etag))
	}
	return c.nothing(http.StatusNoContent)
}
