package adminapi

import (
	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/volume/internal/core"
)

// serveVacuum reports how a volume is compacted, and accepts commands to compact it.
func (s *handler) serveVacuum(ctx *fasthttp.RequestCtx) {
	if ctx.IsPost() {
		s.postVacuum(ctx)
		return
	}
	v, err := s.queriedVolume(ctx.QueryArgs())
	if err != nil {
		s.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &wire.VacuumStatus{Origin: *core.WireOrigin(v.Origin())})
}

// postVacuum has a volume compacted.
func (s *handler) postVacuum(ctx *fasthttp.RequestCtx) {
	var order wire.VacuumVolume
	if err := s.readCommand(ctx, &order); err != nil {
		s.fail(ctx, err)
		return
	}
	v, err := s.node.Volume(blob.VolumeID(order.ID))
	if err != nil {
		s.fail(ctx, err)
		return
	}
	status := s.cfg.Vacuum.Request(v, order)
	httpx.JSON(ctx, fasthttp.StatusOK, &status)
}
