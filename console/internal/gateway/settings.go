package gateway

import (
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"net/url"

	"weed/internal/bucket/lifecycle"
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

// Preview is one step of the dry run of a lifecycle rule.
type Preview struct {
	Entries []struct {
		Action, Key string
		Size        uint64
	} `xml:"Entry"`
	Omitted, OmittedBytes uint64 // of entries that are only counted
	Next                  string `xml:"NextMarker"`
}

// PreviewRule returns what a rule would remove now. from is "", or Next of the step before.
func (c *Client) PreviewRule(ctx context.Context, bucket string, rule *lifecycle.Rule, from string) (step Preview, err error) {
	r := Request{Method: http.MethodPost, Bucket: bucket, Query: Sub("lifecycle-preview"),
		Document: xmlbody.AppendLifecycle(nil, &lifecycle.Config{Rules: []lifecycle.Rule{*rule}})}
	if from != "" {
		r.Query.Set("marker", from)
	}
	body, err := c.Do(ctx, r)
	if err == nil {
		err = xml.Unmarshal(body, &step)
	}
	if err == nil {
		step.Next, err = url.QueryUnescape(step.Next)
	}
	for i := 0; i < len(step.Entries) && err == nil; i++ {
		step.Entries[i].Key, err = url.QueryUnescape(step.Entries[i].Key)
	}
	return step, err
}

// IsOverQuota reports whether the quota of a bucket has refused a write.
func IsOverQuota(err error) bool {
	var refused *Error
	return errors.As(err, &refused) && refused.Code == "QuotaExceeded"
}
