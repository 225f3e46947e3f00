package client

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
)

// VacuumOptions select what is vacuumed.
type VacuumOptions struct {
	GarbageThreshold *float64 // the share of deleted bytes, 0 to 1; nil for that of the masters
	Volume           uint32   // 0 for all
}

// SkippedVolume is one with garbage that a vacuum has passed over.
type SkippedVolume struct {
	ID     uint32 `json:"VolumeID"`
	Reason string // for people
	// Where a disk has no room for the copy that a vacuum makes: how much it needs and may take, and where that is.
	NeedBytes, RoomBytes uint64
	Server, Directory    string
}

// Vacuum has the masters free the room that deleted and replaced blobs take, and waits for that. Volumes that can't be
// vacuumed are passed over. Errors: ErrUnavailable, also when it takes longer than an answer may, when it goes on; a
// *StatusError.
func (c *Client) Vacuum(ctx context.Context, opts VacuumOptions) error {
	_, err := c.VacuumReport(ctx, opts)
	return err
}

// VacuumReport is Vacuum, and returns the volumes with garbage that were passed over, by their ids.
func (c *Client) VacuumReport(ctx context.Context, opts VacuumOptions) ([]SkippedVolume, error) {
	values := url.Values{}
	if opts.GarbageThreshold != nil {
		values.Set("garbageThreshold", strconv.FormatFloat(*opts.GarbageThreshold, 'g', -1, 64))
	}
	if opts.Volume != 0 {
		values.Set("volumeId", strconv.FormatUint(uint64(opts.Volume), 10))
	}
	var answer struct{ Skipped []SkippedVolume }
	if err := c.tellMaster(ctx, "/vol/vacuum?"+values.Encode(), &answer); err != nil {
		return nil, fmt.Errorf("vacuum: %w", err)
	}
	return answer.Skipped, nil
}
