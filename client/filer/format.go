package filer

import (
	"context"
	"net/http"

	"weed/internal/wire"
)

// StoreFormat says whether the format of a metadata store can be raised.
type StoreFormat = wire.StoreFormat

// StoreFormat returns the format of the filer's metadata store.
func (c *Client) StoreFormat(ctx context.Context) (f StoreFormat, err error) {
	_, err = c.call(ctx, request{method: http.MethodGet, path: wire.PathFormat}, &f)
	return f, err
}

// UpgradeStore gives the metadata store the latest format. Older releases can't use the store afterwards. It fails while one of them is running.
func (c *Client) UpgradeStore(ctx context.Context) (f StoreFormat, err error) {
	_, err = c.call(ctx, request{method: http.MethodPost, path: wire.PathFormat}, &f)
	return f, err
}
