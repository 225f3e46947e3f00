package client

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/valyala/fasthttp"

	"weed/internal/wire"
)

var errNoRecords = errors.New("the leading master runs a release without backups of a whole cluster: upgrade all servers")

// Records returns what a backup needs from the masters, besides the S3 keys.
func (c *Client) Records(ctx context.Context) (records wire.Records, err error) {
	err = c.askMaster(ctx, wire.PathRecords, &records)
	if errors.Is(err, ErrNotFound) {
		err = errNoRecords
	}
	return records, err
}

// RestoreRecords has the masters take over the records of another cluster's backup.
func (c *Client) RestoreRecords(ctx context.Context, old *wire.Records) error {
	body, err := json.Marshal(old)
	if err != nil {
		return err
	}
	return c.callMaster(ctx, outgoing{method: fasthttp.MethodPost, path: wire.PathRecordsRestore, mime: "application/json", body: body, idempotent: true}, nil)
}

// PlaceRestore asks the masters where the columns of a saved set go, and how far that set has come.
func (k Columns) PlaceRestore(ctx context.Context, asked *wire.SetRestore) (set wire.RestoredSet, err error) {
	o := outgoing{method: fasthttp.MethodPost, path: wire.PathSetRestore, mime: "application/json", idempotent: true}
	if o.body, err = json.Marshal(asked); err == nil {
		err = k.c.callMaster(ctx, o, &set)
	}
	return set, err
}
