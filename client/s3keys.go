package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/valyala/fasthttp"

	"weed/internal/wire"
)

// ErrS3KeysChanged says that the access keys of S3 clients have changed since the revision that a change was meant for.
var ErrS3KeysChanged = errors.New("the keys of S3 clients have changed meanwhile")

// ErrNoS3Keys says that the leading master runs a release that keeps no access keys.
var ErrNoS3Keys = errors.New("the leading master runs a release without S3 keys: upgrade it")

// S3Keys asks the masters for the records of all access keys for S3 clients, whose secrets are sealed. It returns known
// itself if nothing has changed since; the zero value knows nothing. Package s3/keyring opens the records.
//
// The client keeps the records, and fetches only their changes. So the caller must not change the result.
func (c *Client) S3Keys(ctx context.Context, known wire.S3Keys) (wire.S3Keys, error) {
	last := cmp.Or(c.s3Keys.Load(), &wire.S3KeysUpdate{})
	var now wire.S3KeysUpdate
	if err := c.askMaster(ctx, wire.PathS3Keys+last.Query()+"&history="+url.QueryEscape(last.History), &now); err != nil {
		return known, fmt.Errorf("list the keys of S3 clients: %w", lacksS3Keys(err))
	}
	// Masters up to 0.6.0 have no history, and send no records for the revision that was asked for.
	if now.Partial || now.History == "" && now.Cluster == last.Cluster && now.Revision == last.Revision {
		now.Complete(last.S3Keys)
	}
	if now.Same(&known) {
		now.S3Keys = known // one list for both, which makes the next comparison quick
	}
	c.s3Keys.Store(&now)
	return now.S3Keys, nil
}

// PutS3Key writes the record of an access key if the keys are at a revision: see S3Keys. Errors: ErrS3KeysChanged.
func (c *Client) PutS3Key(ctx context.Context, revision uint64, key wire.S3Key) error {
	return c.changeS3Key(ctx, wire.PathS3KeyPut, wire.S3KeyChange{Revision: revision, Key: key})
}

// RemoveS3Key takes out the record of an access key if the keys are at a revision; one that is not there is no error.
// Errors: ErrS3KeysChanged.
func (c *Client) RemoveS3Key(ctx context.Context, revision uint64, accessKey string) error {
	return c.changeS3Key(ctx, wire.PathS3KeyRemove, wire.S3KeyChange{Revision: revision, Key: wire.S3Key{AccessKey: accessKey}})
}

func (c *Client) changeS3Key(ctx context.Context, path string, change wire.S3KeyChange) error {
	body, err := json.Marshal(change)
	if err != nil {
		return err
	}
	// It may be sent again: the masters know a change that they have made.
	err = c.callMaster(ctx, outgoing{method: fasthttp.MethodPost, path: path, mime: "application/json", body: body, idempotent: true}, nil)
	var refused *StatusError
	if errors.As(err, &refused) && refused.Status == http.StatusPreconditionFailed {
		return ErrS3KeysChanged
	}
	if err != nil {
		return fmt.Errorf("change the key %s: %w", change.Key.AccessKey, lacksS3Keys(err))
	}
	return nil
}

// lacksS3Keys says what helps if the master does not know the question.
func lacksS3Keys(err error) error {
	if RefusalOf(err) == wire.RefusedNoRoute {
		return ErrNoS3Keys
	}
	return err
}
