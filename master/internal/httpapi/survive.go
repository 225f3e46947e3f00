package httpapi

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
)

// serveSurvive answers wire.PathSurvive.
func (h statusRoutes) serveSurvive(ctx *fasthttp.RequestCtx) {
	httpx.JSON(ctx, fasthttp.StatusOK, new(h.Survive.Status()))
}

// serveSurviveSet answers wire.PathSurviveSet.
func (h adminRoutes) serveSurviveSet(ctx *fasthttp.RequestCtx) {
	losses, err := strconv.Atoi(param(ctx, "losses"))
	dry := param(ctx, "dry")
	if err != nil || losses < 1 || losses > state.MaxLosses || dry != "" && dry != "true" && dry != "false" {
		h.api.fail(ctx, fmt.Errorf("%w request: losses is 1 or %d, and dry is true or false", node.ErrMalformed, state.MaxLosses))
		return
	}
	plan, err := h.Survive.Set(losses, dry == "true")
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &plan)
}

// maxWeaker bounds wire.Overview.Weaker.
const maxWeaker = 10

// survivesLess reports whether a volume survives fewer losses than the cluster should, and will stay so.
func survivesLess(v *state.Volume, losses int) bool {
	return v.Asked().Copies()-1 < losses && v.Coding().Code.Scheme.Parity < losses
}

// spaceOf estimates the space of a store whose blobs end up in a scheme.
func spaceOf(o *wire.Overview, scheme state.Scheme) (space wire.Space) {
	var room []uint64 // of each server: what its volumes and shards take, and what they may still take
	for i := range o.Servers {
		s := &o.Servers[i]
		own := s.Bytes
		for _, d := range s.Disks {
			if d.TotalBytes > 0 && !d.IsBroken() {
				space.Disks, space.RawBytes, own = space.Disks+1, space.RawBytes+d.TotalBytes, own+d.SpareBytes
			}
		}
		if own > 0 {
			room = append(room, own)
		}
	}
	for _, c := range o.Collections {
		space.UsedBytes += c.Bytes - min(c.Bytes, c.GarbageBytes)
	}
	if space.Disks == 0 {
		return wire.Space{}
	}
	// Each volume needs so many different servers. So a server that is much larger than the others is never filled.
	slices.Sort(room)
	var sum uint64
	for _, bytes := range room {
		sum += bytes
	}
	width := scheme.Shards()
	for ; width > 1 && len(room) > 0 && room[len(room)-1] > sum/uint64(width); width-- {
		sum, room = sum-room[len(room)-1], room[:len(room)-1]
	}
	space.UsableBytes = max(sum/uint64(width)*uint64(scheme.Data), space.UsedBytes)
	return space
}
