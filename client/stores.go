package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"

	"github.com/valyala/fasthttp"

	"weed/internal/wire"
)

// ErrNoStores says that the master is of a release that does not keep track of metadata stores.
var ErrNoStores = errors.New("a master runs a release that does not track metadata stores: upgrade the masters")

// ReportStore tells the masters which metadata store a filer or gateway uses. Errors: ErrNoStores, ErrUnavailable.
func (c *Client) ReportStore(ctx context.Context, report *wire.StoreReport) (verdict wire.StoreVerdict, err error) {
	body, err := json.Marshal(report)
	if err != nil {
		return verdict, err
	}
	err = c.callMaster(ctx, outgoing{method: fasthttp.MethodPost, path: wire.PathStoreReport, mime: "application/json", body: body, idempotent: true}, &verdict)
	return verdict, lacksStores(err)
}

// ProtectVolumes has the masters refuse to delete the collections of some volumes. Errors: ErrNoStores, ErrUnavailable.
func (c *Client) ProtectVolumes(ctx context.Context, locked *wire.LockedVolumes) error {
	body, err := json.Marshal(locked)
	if err != nil {
		return err
	}
	return lacksStores(c.callMaster(ctx, outgoing{method: fasthttp.MethodPost, path: wire.PathStoreLocks, mime: "application/json", body: body, idempotent: true}, nil))
}

// Stores returns the metadata stores that the masters know or that are in use. Errors: ErrNoStores, ErrUnavailable.
func (c *Client) Stores(ctx context.Context) (stores wire.Stores, err error) {
	err = c.askMaster(ctx, wire.PathStores, &stores)
	return stores, lacksStores(err)
}

// ForgetStore has the masters give up a metadata store that no server uses. Errors: ErrNotFound, a *StatusError while it is in use.
func (c *Client) ForgetStore(ctx context.Context, id string) error {
	if err := c.tellMaster(ctx, wire.PathStoreForget+"?id="+url.QueryEscape(id), nil); err != nil {
		return fmt.Errorf("forget the store %s: %w", id, err)
	}
	return nil
}

// lacksStores takes only a master's own 404 for an old release. A proxy may send 404 while the masters are down.
func lacksStores(err error) error {
	if RefusalOf(err) == wire.RefusedNoRoute {
		return ErrNoStores
	}
	return err
}
