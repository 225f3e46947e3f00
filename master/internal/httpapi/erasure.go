package httpapi

import (
	"fmt"
	"strconv"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/master/internal/node"
	"weed/master/state"
)

// serveErasure answers GET /vol/erasure: the policies, and how the volumes stand.
func (h statusRoutes) serveErasure(ctx *fasthttp.RequestCtx) {
	name, only := "from", param(ctx, "volumeId") != ""
	if only {
		name = "volumeId"
	}
	var id blob.VolumeID
	if text := param(ctx, name); text != "" {
		var err error
		if id, err = blob.ParseVolumeID(text); err != nil {
			httpx.Error(ctx, fasthttp.StatusBadRequest, name+": "+err.Error())
			return
		}
	}
	status := h.Redundancy.Status(id, only)
	if only || id == 0 { // later pages have only volumes
		status.Sets = h.Redundancy.Sets.Describe(id)
	}
	if only && len(status.Volumes)+len(status.Sets) == 0 {
		h.api.fail(ctx, fmt.Errorf("volume %d %w", id, node.ErrNotFound))
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &status)
}

// serveErasureSet answers POST /vol/erasure/set: a volume or a collection gets a policy.
func (h adminRoutes) serveErasureSet(ctx *fasthttp.RequestCtx) {
	policy, err := state.ParsePolicy(param(ctx, "policy"))
	collections, ofVolume := params(ctx, "collection"), len(params(ctx, "volumeId")) > 0
	var id blob.VolumeID
	switch {
	case err != nil:
		httpx.Error(ctx, fasthttp.StatusBadRequest, "policy takes auto, copies, off, inherit or a scheme: "+err.Error())
		return
	case ofVolume == (len(collections) > 0):
		httpx.Error(ctx, fasthttp.StatusBadRequest, "give either volumeId or collection")
		return
	case ofVolume:
		v, ok := h.namedVolume(ctx)
		if !ok {
			return
		}
		id, err = v.ID, h.Redundancy.SetWish(v, policy)
	default:
		if err = blob.CheckCollection(collections[0]); err == nil {
			err = h.Redundancy.SetPolicy(collections[0], policy)
		}
	}
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, h.Redundancy.Status(id, true))
}

// serveErasureMove answers POST /vol/erasure/move: it moves a shard or a column to another server. The client repeats it like /vol/move.
func (h adminRoutes) serveErasureMove(ctx *fasthttp.RequestCtx) {
	to, view := h.api.serverParam(ctx, "to"), h.Term.Machine.View()
	if id, err := blob.ParseVolumeID(param(ctx, "volumeId")); err == nil && to != "" && view.IsColumn(id) {
		progress, err := h.Redundancy.Sets.MoveColumn(view.SetOf(id), id, to)
		h.answerProgress(ctx, progress, err)
		return
	}
	v, ok := h.namedVolume(ctx)
	if !ok {
		return
	}
	number, err := strconv.Atoi(param(ctx, "shard"))
	if err != nil || to == "" {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "the parameters shard and to are needed: the number of a shard, and the host:port of a server")
		return
	}
	progress, err := h.Redundancy.MoveShard(v.ID, number, to)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &progress)
}
