package forward

import (
	"context"

	"weed/internal/meta/kv/raw"
)

// Every raw request may be repeated, as a read may.
var opRaw = define(96, reads, func(ctx context.Context, l leader, r *raw.Request) (raw.Response, error) {
	return l.Can.Raw.Raw(ctx, *r)
})

// Raw implements raw.Store.
func (c *Client) Raw(ctx context.Context, r raw.Request) (raw.Response, error) {
	return opRaw.call(ctx, c, r)
}
