package filer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"weed/client"
	"weed/internal/wire"
)

// LockedIn returns the buckets that have locked versions in a volume, and the id of the metadata store that the filer has searched.
// A filer of release 0.3.0 or earlier responds with 404.
func (c *Client) LockedIn(ctx context.Context, volumeID uint32) (buckets []string, store string, err error) {
	answer, err := c.send(ctx, request{method: http.MethodGet, path: wire.PathLockedIn, query: url.Values{"volumeId": {fmt.Sprint(volumeID)}}})
	if err != nil {
		return nil, "", err
	}
	defer answer.Body.Close()
	for lines := json.NewDecoder(answer.Body); ; {
		var line wire.LockedIn
		switch err := lines.Decode(&line); {
		case err != nil:
			return nil, "", fmt.Errorf("%w: %s was interrupted: %w", client.ErrUnavailable, c.address, err)
		case line.Failure != "":
			return nil, "", errors.New(line.Failure)
		case line.Done:
			return line.Buckets, line.Store, nil
		}
	}
}
