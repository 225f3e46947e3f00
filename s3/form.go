package s3

import (
	"cmp"

	"weed/s3/internal/call"
	"weed/s3/internal/object"
	"weed/s3/postform"
	"weed/s3/s3err"
)

// admitForm is admit for an HTML form, whose body holds the key and the signature. The signer of the form's policy is the writer.
func (c *exchange) admitForm(op call.Operation) error {
	if err := c.openForm(); err != nil {
		return c.unidentified(err)
	}
	c.identify()
	if c.mustBeSigned && c.Signer == "" {
		return s3err.AccessDenied.For("X-Forwarded-Host counts for a form without a policy only from an address of -trustedProxies")
	}
	tags, sent, malformed := object.FormTags(&c.Head)
	if sent {
		c.Rights.FormAsks(tags)
	}
	return cmp.Or(c.enter(op), malformed)
}

// openForm reads a form up to its file. From then on the form's fields stand for the request's headers.
func (c *exchange) openForm() error {
	form, err := postform.Open(c.server.verifier, &c.Call, c.stream(), object.DefaultSums, c.Now)
	if form == nil {
		return err
	}
	form.Call.Params = nil // a form says everything in its fields
	c.Call, c.Body, c.Signer = form.Call, form.Body, form.AccessKey
	return err
}
