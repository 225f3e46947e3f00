package filer

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"weed/client"
	"weed/internal/wire"
)

type (
	// SiteOrder is a request about the links with other sites.
	SiteOrder = wire.SiteOrder
	// SiteResult is the outcome of a SiteOrder.
	SiteResult = wire.SiteResult
)

// Sites carries out an order about the links with other sites. It needs an administrator. A failure may come with a partial result.
func (c *Client) Sites(ctx context.Context, order SiteOrder) (SiteResult, error) {
	text, err := json.Marshal(&order)
	if err != nil {
		return SiteResult{}, err
	}
	send := func() (*http.Response, error) {
		if order.Do == wire.SiteStatus { // which stays out of the audit log
			return c.send(ctx, request{method: http.MethodGet, path: wire.PathSites})
		}
		if err := c.vouch(ctx); err != nil {
			return nil, err
		}
		return c.send(ctx, request{http.MethodPost, wire.PathSites, nil, http.Header{"Content-Type": {"application/json"}}, bytes.NewReader(text), int64(len(text))})
	}
	answer, err := send()
	if needsKey(err) { // the first try may have fetched a key
		answer, err = send()
	}
	if err != nil {
		return SiteResult{}, err
	}
	defer answer.Body.Close()
	for lines := json.NewDecoder(answer.Body); ; {
		var now SiteResult
		switch err := lines.Decode(&now); {
		case ctx.Err() != nil:
			return now, ctx.Err()
		case err != nil:
			return now, fmt.Errorf("%w: %s was interrupted: %w", client.ErrUnavailable, c.address, err)
		case now.Failure != "":
			return now, errors.New(now.Failure)
		case now.Done:
			return now, nil
		}
	}
}
