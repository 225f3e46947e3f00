package adminapi

import (
	"fmt"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/storage"
)

// postExpire answers a master that wants to know whether all blobs of a volume have expired: see wire.PathVolumeExpire.
func (s *handler) postExpire(ctx *fasthttp.RequestCtx) {
	var order wire.ExpireVolume
	err := s.readCommand(ctx, &order)
	if err == nil {
		err = s.expire(order)
	}
	if err != nil {
		s.fail(ctx, err)
		return
	}
	s.node.Log.Info("a volume has expired", "volume", order.ID, "collection", order.Collection)
	s.answerVolume(ctx, blob.VolumeID(order.ID))
}

func (s *handler) expire(order wire.ExpireVolume) error {
	id := blob.VolumeID(order.ID)
	v, ok := s.node.Store.Volume(id)
	if !ok || v.Collection() != order.Collection {
		return fmt.Errorf("volume %d of collection %q: %w", order.ID, order.Collection, storage.ErrNoVolume)
	}
	if r := s.node.Store.Member(id); r != nil && (!s.node.Leads(id) || !r.Look().InSync) {
		return fmt.Errorf("volume %d: %w: this server is not its primary", order.ID, storage.ErrAlive)
	}
	if order.ModifiedAtSecond == wire.NeverWritten {
		defer s.node.Changed() // if this leader fails, the next one must not assign file IDs here
		return v.Exclusive((*storage.Log).ExpireUnused)
	}
	return v.Exclusive(func(l *storage.Log) error { return l.Expire(time.Unix(order.ModifiedAtSecond, 0)) })
}

// postExpired has expired blobs counted: see wire.PathVolumeExpired.
func (s *handler) postExpired(ctx *fasthttp.RequestCtx) {
	var order wire.CountExpired
	if err := s.readCommand(ctx, &order); err != nil {
		s.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, s.cfg.Expiry.Request(order))
}
