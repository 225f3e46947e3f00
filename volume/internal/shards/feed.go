package shards

import (
	"context"

	"weed/internal/disk/iosched"
	"weed/internal/erasure"
	"weed/storage"
	"weed/volume/internal/core"
)

// Feed reads a shard of a code that this server has planned, from its plain copy.
func (w *Worker) Feed(ctx context.Context, class iosched.Class, id erasure.ShardID, p []byte, offset int64) error {
	feed, err := w.planned(id.Volume, id.Code)
	if err != nil {
		return err
	}
	v, err := w.node.Volume(id.Volume)
	if err != nil {
		return err
	}
	err = feed.Read(plain{v.Volume, storage.Origin(feed.Code().Origin)}, w.node.Runs(ctx, v.Directory(), class), id.Number, p, offset)
	if core.IsDamage(err) {
		w.Damaged(v.ID())
	}
	return err
}

// plain is an erasure.Plain as long as the volume's log has an origin.
type plain struct {
	*storage.Volume
	origin storage.Origin
}

func (c plain) ReadFull(p []byte, offset int64) error {
	_, err := c.ReadLog(offset+c.origin.Skipped, p, c.origin)
	return err
}

// readFed is the erasure.Source of an order with Fed.
func (j *job) readFed(p []byte, offset int64) error {
	if j.network.Near(j.order.Source) {
		return j.Feed(j.ctx, j.class(), j.shard(), p, offset)
	}
	return j.peers(false).fill(j.order.Source, shardPath(j.shard(), offset, len(p))+"&feed=1", p)
}
