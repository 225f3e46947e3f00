package adminapi

import (
	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/storage"
)

// postPlacement writes a new placement into the superblock of a copy. Masters that have lost their records find it there.
func (s *handler) postPlacement(ctx *fasthttp.RequestCtx) {
	var order wire.SetPlacement
	err := s.readCommand(ctx, &order)
	if err == nil {
		err = s.setPlacement(&order)
	}
	if err != nil {
		s.fail(ctx, err)
		return
	}
	s.node.Changed()
	httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
}

func (s *handler) setPlacement(order *wire.SetPlacement) error {
	placement, err := blob.ParsePlacement(order.Replication)
	if err != nil {
		return err
	}
	v, err := s.node.Volume(blob.VolumeID(order.Config.ID))
	if err != nil {
		return err
	}
	if err := v.CheckOrdinary(); err != nil {
		return err
	}
	s.node.Configured(order.Config) // the volume gets no new blobs until its members know the epoch, so no heartbeat is waited for
	if v.Placement() == placement {
		return nil
	}
	if err := v.Exclusive(func(l *storage.Log) error { return l.SetPlacement(placement) }); err != nil {
		return err
	}
	s.node.Log.Info("volume has another replication", "volume", v.ID(), "replication", placement.String())
	return nil
}
