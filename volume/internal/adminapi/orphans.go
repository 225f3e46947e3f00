package adminapi

import (
	"math"
	"strconv"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/replication"
	"weed/volume/internal/foreign"
)

// The routes of this file serve both sides of the comparison of an orphan replica with its volume.

// postOrphanCompare serves wire.PathOrphanCompare.
func (s *handler) postOrphanCompare(ctx *fasthttp.RequestCtx) {
	if status, err := s.compareOrphan(ctx); err != nil {
		s.fail(ctx, err)
	} else {
		httpx.JSON(ctx, fasthttp.StatusOK, &status)
	}
}

func (s *handler) compareOrphan(ctx *fasthttp.RequestCtx) (wire.OrphanStatus, error) {
	var order wire.CompareOrphan
	if err := s.readCommand(ctx, &order); err != nil {
		return wire.OrphanStatus{}, err
	}
	v, err := s.node.Volume(blob.VolumeID(order.ID))
	if err != nil {
		return wire.OrphanStatus{}, err
	}
	if err := v.CheckOrdinary(); err != nil {
		return wire.OrphanStatus{}, err
	}
	needed := s.cfg.RepairFromOrphan(v, replication.Server(order.Server))
	if order.Reclaim {
		return s.cfg.Preparations.Reclaim(v, order)
	}
	status, err := s.cfg.Preparations.Compare(v, order)
	if needed && status.Verdict != wire.OrphanAhead && status.Verdict != wire.OrphanUnrelated {
		status.Verdict = "" // the masters keep such a copy, and ask again
	}
	return status, err
}

// getOrphanLog serves wire.PathOrphan.
func (s *handler) getOrphanLog(ctx *fasthttp.RequestCtx) {
	args := ctx.QueryArgs()
	v, err := s.queriedVolume(args)
	after := int64(math.MaxInt64)
	if err == nil && args.Has("after") {
		after, err = unsigned(args, "after", math.MaxInt64/2)
	}
	if err != nil {
		s.fail(ctx, err)
		return
	}
	log := foreign.Describe(v)
	log.Committed = v.CommittedFrom(after)
	if key, err := strconv.ParseUint(string(args.Peek("key")), 10, 64); err == nil {
		foreign.Identify(v, blob.Key(key), &log)
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &log)
}

// getOrphanRecords serves wire.PathOrphanRecords.
func (s *handler) getOrphanRecords(ctx *fasthttp.RequestCtx) {
	v, err := s.queriedVolume(ctx.QueryArgs())
	if err == nil {
		err = answerRecords(ctx, v, ctx.QueryArgs())
	}
	if err != nil {
		s.fail(ctx, err)
	}
}
