package client

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weed/internal/wire"
)

// GiveUpLost deletes, for good, each blob of an erasure-coded volume for which too few shards can be read now. server is the
// volume's primary. It reads the whole volume, and returns how many blobs it has deleted, also with an error.
func (c *Client) GiveUpLost(ctx context.Context, server string, id uint32) (blobs int64, err error) {
	return c.giveUpBlobs(ctx, server, id, wire.StepGiveUp)
}

// GiveUpDamaged is GiveUpLost for the blobs that are damaged on every member of a volume.
func (c *Client) GiveUpDamaged(ctx context.Context, server string, id uint32) (blobs int64, err error) {
	return c.giveUpBlobs(ctx, server, id, wire.StepGiveUpDamaged)
}

// HasUnknownWrites reports whether all members that are up have UnknownWrites, and at least one is up.
func (v *Volume) HasUnknownWrites() bool {
	members := slices.DeleteFunc(slices.Clone(v.Copies), func(at VolumeCopy) bool { return at.Stray })
	return len(members) > 0 && !slices.ContainsFunc(members, func(at VolumeCopy) bool { return !at.UnknownWrites })
}

// GiveUpUnknownWrites is GiveUpDamaged that also accepts the loss of the unknown writes of an only copy. The volume then takes writes
// again. It may serve blobs that those writes had replaced or deleted.
func (c *Client) GiveUpUnknownWrites(ctx context.Context, server string, id uint32) (blobs int64, err error) {
	return c.giveUpBlobs(ctx, server, id, wire.StepGiveUpUnknown)
}

func (c *Client) giveUpBlobs(ctx context.Context, server string, id uint32, step wire.ErasureStep) (blobs int64, err error) {
	var who wire.ServerIdentity
	err = c.GetJSON(ctx, server, wire.PathIdentity, &who)
	path := wire.CommandPath(wire.PathErasure, who.Name, who.Cluster)
	status := wire.ErasureStatus{Running: true}
	for status.Running && err == nil {
		status = wire.ErasureStatus{}
		err = c.PostJSON(ctx, server, path, wire.ErasureOrder{Step: step, ID: id}, &status)
	}
	if err == nil && status.Error != "" {
		err = errors.New(status.Error)
	}
	if err != nil {
		err = fmt.Errorf("give up the lost blobs of volume %d: %w", id, err)
	}
	return status.GivenUp, err
}
