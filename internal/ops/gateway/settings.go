package gateway

import (
	"bytes"
	"context"
	"io"
	"net/http"

	"weed/internal/bucket/events"
	"weed/internal/bucket/lifecycle"
	"weed/internal/bucket/sse"
	"weed/s3/xmlbody"
)

// Locking is the object lock of a bucket.
type Locking struct {
	State   string                   `xml:"ObjectLockEnabled"` // Enabled or ""
	Default xmlbody.DefaultRetention `xml:"Rule>DefaultRetention"`
}

// Locking returns the object lock of a bucket.
func (c *Client) Locking(ctx context.Context, bucket string) (l Locking, err error) {
	err = c.GetXML(ctx, Request{Bucket: bucket, Query: Sub("object-lock")}, &l)
	return l, Optional(err)
}

// Quota returns the quota of a bucket.
func (c *Client) Quota(ctx context.Context, bucket string) (q xmlbody.Quota, err error) {
	err = c.GetXML(ctx, Request{Bucket: bucket, Query: Sub("quota")}, &q)
	return q, err
}

// transitionHeader is a part of a lifecycle configuration. Terraform would see a change if an edit dropped it.
const transitionHeader = "X-Amz-Transition-Default-Minimum-Object-Size"

// Lifecycle returns the rules of a bucket. The gateway's own parser reads them, so SetLifecycle writes them back unchanged.
func (c *Client) Lifecycle(ctx context.Context, bucket string) (*lifecycle.Config, error) {
	response, err := c.Open(ctx, Request{Method: http.MethodGet, Bucket: bucket, Query: Sub("lifecycle")})
	if err != nil {
		return &lifecycle.Config{}, Optional(err)
	}
	defer response.Body.Close()
	config, err := xmlbody.ReadLifecycle(response.Body)
	if err != nil {
		return nil, err
	}
	config.TransitionMinimum = response.Header.Get(transitionHeader)
	return config, nil
}

// SetLifecycle replaces the rules of a bucket.
func (c *Client) SetLifecycle(ctx context.Context, bucket string, config *lifecycle.Config) error {
	r := Request{Bucket: bucket, Query: Sub("lifecycle")}
	if len(config.Rules) == 0 {
		return c.Delete(ctx, r)
	}
	if config.TransitionMinimum != "" {
		r.Header = http.Header{transitionHeader: {config.TransitionMinimum}}
	}
	return c.Put(ctx, r, xmlbody.AppendLifecycle(nil, config))
}

// setting reads a setting with the gateway's own parser. It returns the zero value for a setting that nobody has set.
func setting[T any](ctx context.Context, c *Client, bucket, name string, parse func(io.Reader) (T, error)) (value T, err error) {
	body, err := c.Do(ctx, Request{Method: http.MethodGet, Bucket: bucket, Query: Sub(name)})
	if err != nil {
		return value, Optional(err)
	}
	return parse(bytes.NewReader(body))
}

// Policy returns the policy of a bucket as it was written, or nil.
func (c *Client) Policy(ctx context.Context, bucket string) ([]byte, error) {
	return setting(ctx, c, bucket, "policy", io.ReadAll)
}

// Ownership returns the object ownership of a bucket, or "" if its controls were deleted.
func (c *Client) Ownership(ctx context.Context, bucket string) (string, error) {
	return setting(ctx, c, bucket, "ownershipControls", xmlbody.ReadOwnership)
}

// SetOwnership sets the object ownership of a bucket, which enables or disables its ACLs.
func (c *Client) SetOwnership(ctx context.Context, bucket, mode string) error {
	return c.Put(ctx, Request{Bucket: bucket, Query: Sub("ownershipControls")}, xmlbody.AppendNested(nil, mode, "OwnershipControls", "Rule", "ObjectOwnership"))
}

// PublicAccess returns the public access block of a bucket.
func (c *Client) PublicAccess(ctx context.Context, bucket string) (xmlbody.PublicAccess, error) {
	return setting(ctx, c, bucket, "publicAccessBlock", xmlbody.ReadPublicAccess)
}

// Encryption returns the default encryption of a bucket.
func (c *Client) Encryption(ctx context.Context, bucket string) (sse.Rule, error) {
	return setting(ctx, c, bucket, "encryption", xmlbody.ReadEncryption)
}

// EventRules returns the rules for the events of a bucket.
func (c *Client) EventRules(ctx context.Context, bucket string) (events.Rules, error) {
	return setting(ctx, c, bucket, "notification", xmlbody.ReadNotification)
}

// Website returns the website configuration of a bucket, or nil. url is where the gateway serves the site, or "" if it serves none.
func (c *Client) Website(ctx context.Context, bucket string) (config *xmlbody.Website, url string, err error) {
	response, err := c.Open(ctx, Request{Method: http.MethodGet, Bucket: bucket, Query: Sub("website")})
	if err != nil {
		return nil, "", Optional(err)
	}
	defer response.Body.Close()
	config, err = xmlbody.ReadWebsite(response.Body)
	return config, response.Header.Get(xmlbody.WebsiteURLHeader), err
}

// IsOverQuota reports whether the quota of a bucket has refused a write.
func IsOverQuota(err error) bool { return HasCode(err, "QuotaExceeded") }
