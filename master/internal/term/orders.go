package term

import (
	"context"
	"errors"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/topology"
)

// Order sends a command to the volume server with this name, and waits for the response.
func (t *Term) Order(server, path string, order, answer any) error {
	ctx, cancel := context.WithTimeout(t.Ctx, node.OrderTimeout)
	defer cancel()
	return t.Tell(ctx, server, path, order, answer)
}

// CreateCopy tells a server to create its copy of a volume. It first waits until other servers know of that server: see Newcomers.
func (t *Term) CreateCopy(server string, order wire.CreateVolume, info *wire.VolumeInfo) error {
	if err := t.Newcomers.await(server); err != nil {
		return err
	}
	return t.Order(server, wire.PathVolumeCreate, order, info)
}

// OrderColumn sends a command for a column. A rebuild creates a column, so it waits as CreateCopy does.
func (t *Term) OrderColumn(server string, order *wire.ColumnCommand, status *wire.ColumnStatus) error {
	if order.Step == wire.StepRebuild {
		if err := t.Newcomers.await(server); err != nil {
			return err
		}
	}
	return t.Order(server, wire.PathColumn, order, status)
}

// DeleteCopy tells a server to delete its copy of a volume. A missing copy counts as deleted.
func (t *Term) DeleteCopy(server string, id blob.VolumeID, collection string) error {
	err := t.Order(server, wire.PathVolumeDelete, wire.DeleteVolume{ID: uint32(id), Collection: collection}, nil)
	if errors.Is(err, client.ErrNotFound) {
		return nil
	}
	return err
}

// Walk goes over servers and their copies, as topology.Tree.Walk does.
type Walk func(func(topology.ServerStatus))

// Among returns the walk over the copies of some volumes.
func (t *Term) Among(ids []blob.VolumeID) Walk {
	return func(f func(topology.ServerStatus)) { t.Tree.WalkSome(ids, f) }
}
