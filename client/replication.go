package client

import (
	"context"
	"fmt"
	"net/url"

	"weed/internal/wire"
)

// CopiesChange gives existing volumes another replication. Without Collection, VolumeID and From it is for all volumes.
type CopiesChange struct {
	Replication string  // three digits xyz
	Collection  *string // only volumes of this collection; "" is the default one
	VolumeID    uint32  // only this volume
	From        string  // only volumes that have this replication
}

func (ch *CopiesChange) values() url.Values {
	values := url.Values{"replication": {ch.Replication}}
	if ch.Collection != nil {
		values.Set("collection", *ch.Collection)
	}
	if ch.VolumeID != 0 {
		values.Set("volumeId", fmt.Sprint(ch.VolumeID))
	}
	if ch.From != "" {
		values.Set("from", ch.From)
	}
	return values
}

// CopiesPlan says what a CopiesChange takes.
type CopiesPlan struct {
	Volumes   int    `json:"volumes"`   // that get the replication, or are on their way to it
	Unchanged int    `json:"unchanged"` // volumes that have the replication already
	Weakened  int    `json:"weakened"`  // volumes that will survive the loss of fewer servers, racks or data centers
	CopyBytes uint64 `json:"copyBytes"` // of the copies that are created
	FreeBytes uint64 `json:"freeBytes"` // of the copies that are deleted
	// DefaultReplication is what the masters give to new blobs.
	DefaultReplication string `json:"defaultReplication"`
	// Dissolving counts the stripes that need another scheme.
	Dissolving wire.Dissolving `json:"dissolving,omitzero"`
}

// Backlog is the work that the masters have left on some volumes.
type Backlog struct {
	Left    int           `json:"left"` // volumes
	Copying []Copying     `json:"copying"`
	Stuck   []StuckVolume `json:"stuck"` // the first volumes for which nothing can be done at the moment
}

// StuckVolume says why the work on a volume does not advance.
type StuckVolume struct {
	VolumeID uint32 `json:"volumeId"`
	Reason   string `json:"reason"`
}

// ChangeCopies has the masters record a change, which they carry out while the volumes are served. With dry nothing is changed.
// Errors: ErrNotFound when there is no such volume or collection, ErrInvalid, ErrUnavailable, a *StatusError that says which
// servers are missing or have to be upgraded.
func (c *Client) ChangeCopies(ctx context.Context, change CopiesChange, dry bool) (plan CopiesPlan, err error) {
	values := change.values()
	values.Set("dry", fmt.Sprint(dry))
	if err := c.tellMaster(ctx, "/vol/copies?"+values.Encode(), &plan); err != nil {
		return CopiesPlan{}, fmt.Errorf("change the replication to %s: %w", change.Replication, err)
	}
	return plan, nil
}

// CopiesBacklog reports the volumes of a change that are still on their way to its replication.
func (c *Client) CopiesBacklog(ctx context.Context, change CopiesChange) (left Backlog, err error) {
	if err := c.askMaster(ctx, "/vol/copies/status?"+change.values().Encode(), &left); err != nil {
		return Backlog{}, fmt.Errorf("follow the change to replication %s: %w", change.Replication, err)
	}
	return left, nil
}

// ReplicateAll has the masters repair all volumes that lack a copy, without the repair delay. Call it until nothing is left: a new
// leader does not know of earlier calls.
func (c *Client) ReplicateAll(ctx context.Context) (left Backlog, err error) {
	if err := c.tellMaster(ctx, "/vol/replicate/all", &left); err != nil {
		return Backlog{}, fmt.Errorf("repair all volumes: %w", err)
	}
	return left, nil
}
