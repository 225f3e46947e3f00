package filer

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"

	"weed/internal/wire"
)

// post sends JSON, and decodes the JSON of the response unless into is nil.
func (c *Client) post(ctx context.Context, path string, body, into any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	for tries := 0; ; tries++ { // the first try may have fetched a key
		h := http.Header{"Content-Type": {"application/json"}}
		if _, err = c.call(ctx, request{http.MethodPost, path, nil, h, bytes.NewReader(text), int64(len(text))}, into); tries > 0 || !needsKey(err) {
			return err
		}
	}
}

// Paused returns why events and lifecycle rules are paused, or "".
func (c *Client) Paused(ctx context.Context) (reason string, err error) {
	var now wire.Pause
	_, err = c.call(ctx, request{method: http.MethodGet, path: wire.PathPause}, &now)
	return now.Reason, err
}

// SetPaused pauses the events and the lifecycle rules of all buckets. The reason "" resumes them.
func (c *Client) SetPaused(ctx context.Context, reason string) error {
	return c.post(ctx, wire.PathPause, wire.Pause{Reason: reason}, nil)
}

type (
	// Targets are the webhooks for the S3 events of a store.
	Targets = wire.Targets
	// TargetOrder is a request about one target.
	TargetOrder = wire.TargetOrder
	// TargetResult is the outcome of a TargetOrder.
	TargetResult = wire.TargetResult
)

// Targets returns the webhooks for S3 events, with the state of their queues. It needs an administrator.
func (c *Client) Targets(ctx context.Context) (list Targets, err error) {
	_, err = c.call(ctx, request{method: http.MethodGet, path: wire.PathTargets}, &list)
	return list, err
}

// ChangeTarget sets, deletes, tests or clears a target. It needs an administrator.
func (c *Client) ChangeTarget(ctx context.Context, order TargetOrder) (result TargetResult, err error) {
	if err = c.vouch(ctx); err == nil {
		err = c.post(ctx, wire.PathTargets, &order, &result)
	}
	return result, err
}
