package gateway

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"weed/internal/bucket/lifecycle"
	"weed/s3/xmlbody"
)

// Plan is one step of a rewind, or of the dry run of lifecycle rules.
type Plan struct {
	Began                 time.Time
	Entries               []Planned `xml:"Entry"`
	Omitted, OmittedBytes uint64    // of entries that are only counted
	Next                  string    `xml:"NextMarker"`
}

// Planned is what a plan does with a key.
type Planned struct {
	Action, Key string
	ID          string `xml:"Id"` // of the version or the upload, if any
	Replaces    string // the version that is current before a rewind, if any
	Rule        string // of lifecycle
	Size        uint64
}

// PreviewLifecycle returns what rules would remove at a time, or now for the zero time. from is "", or Next of the step before.
func (c *Client) PreviewLifecycle(ctx context.Context, bucket string, config *lifecycle.Config, at time.Time, from string) (Plan, error) {
	r := Request{Method: http.MethodPost, Bucket: bucket, Query: queryOf("marker", from), Document: xmlbody.AppendLifecycle(nil, config)}
	if r.Query.Set("lifecycle-preview", ""); !at.IsZero() {
		r.Query.Set("x-time", at.UTC().Format(time.RFC3339))
	}
	return c.plan(ctx, r)
}

// Rewind makes the keys with a prefix look as they did at a time, or only lists the changes. from is as for PreviewLifecycle.
func (c *Client) Rewind(ctx context.Context, bucket, prefix string, to time.Time, dryRun bool, from string) (Plan, error) {
	r := Request{Method: http.MethodPost, Bucket: bucket, Query: queryOf("x-time", to.UTC().Format(time.RFC3339Nano), "prefix", prefix, "marker", from)}
	if r.Query.Set("rewind", ""); dryRun {
		r.Method = http.MethodGet
	}
	return c.plan(ctx, r)
}

func (c *Client) plan(ctx context.Context, r Request) (step Plan, err error) {
	if err = c.doXML(ctx, r, &step); err == nil {
		step.Next, err = url.QueryUnescape(step.Next)
	}
	for i := 0; i < len(step.Entries) && err == nil; i++ {
		step.Entries[i].Key, err = url.QueryUnescape(step.Entries[i].Key)
	}
	return step, err
}
