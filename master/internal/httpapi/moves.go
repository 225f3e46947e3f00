package httpapi

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/master/internal/node"
	"weed/master/internal/redundancy"
	"weed/master/state"
)

// These commands take time. The client repeats a command until the response says that it is done or has failed. That holds
// no connection, and a new leader continues where the last leader stopped.

// serveMove answers POST /vol/move: it moves a copy of a volume to another server.
func (h adminRoutes) serveMove(ctx *fasthttp.RequestCtx) {
	from, to := h.api.serverParam(ctx, "from"), h.api.serverParam(ctx, "to")
	v, ok := h.namedVolume(ctx)
	if !ok {
		return
	}
	if from == "" || to == "" {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "the parameters from and to are needed: the host:port of two servers")
		return
	}
	h.answerJob(ctx, v.ID, from, to, func() (bool, error) { return h.Redundancy.MoveCopy(v.ID, from, to) })
}

// serveReplicate answers POST /vol/replicate: it creates a missing copy of a volume now.
func (h adminRoutes) serveReplicate(ctx *fasthttp.RequestCtx) {
	v, ok := h.namedVolume(ctx)
	if !ok {
		return
	}
	to := h.api.serverParam(ctx, "to")
	h.answerJob(ctx, v.ID, "", to, func() (bool, error) { return h.Redundancy.Repair(v.ID, to) })
}

// serveAdopt answers POST /vol/adopt: it turns an orphan replica into a member of its volume.
func (h adminRoutes) serveAdopt(ctx *fasthttp.RequestCtx) {
	v, ok := h.namedVolume(ctx)
	if !ok {
		return
	}
	server := h.api.serverParam(ctx, "server")
	if server == "" {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "the parameter server is missing: give the host:port of the server with the copy")
		return
	}
	// A transfer whose source is lost must not hold this up. That transfer goes on from the adopted copy.
	if h.Term.Deserted(v) && h.Redundancy.TransferOf(v.ID) != nil {
		done, err := h.Reconcile.AdoptStray(v, string(server))
		h.answerProgress(ctx, redundancy.Progress{VolumeID: v.ID, To: h.Term.AddressOf(server), Done: done}, err)
		return
	}
	h.answerJob(ctx, v.ID, "", server, func() (bool, error) { return h.Reconcile.AdoptStray(v, string(server)) })
}

// serveReclaim answers POST /vol/reclaim: the volume takes the records that only an orphan replica has, and the orphan is removed.
func (h adminRoutes) serveReclaim(ctx *fasthttp.RequestCtx) {
	id, err := blob.ParseVolumeID(param(ctx, "volumeId"))
	server := h.api.serverParam(ctx, "server")
	if err != nil || server == "" {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "the parameters volumeId and server are needed: a volume, and the host:port of the server with its orphan replica")
		return
	}
	if err := h.Term.RefuseColumn(id); err != nil {
		h.api.fail(ctx, err)
		return
	}
	p, err := h.Redundancy.Reclaim(id, server)
	h.answerProgress(ctx, p, err)
}

// namedVolume returns the volume that a request names. It returns false if it has sent an error response.
func (h adminRoutes) namedVolume(ctx *fasthttp.RequestCtx) (*state.Volume, bool) {
	id, err := blob.ParseVolumeID(param(ctx, "volumeId"))
	if err != nil {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "volumeId: "+err.Error())
		return nil, false
	}
	v, ok := h.Term.Machine.Volume(id)
	if !ok || !node.Served(v) {
		h.api.fail(ctx, cmp.Or(h.Term.RefuseColumn(id), fmt.Errorf("volume %d %w", id, node.ErrNotFound)))
		return nil, false
	}
	return v, true
}

// answerJob reports the progress of a volume's transfer, and starts it unless it is running. to may be "" for
// any server. A failure is reported once.
func (h adminRoutes) answerJob(ctx *fasthttp.RequestCtx, id blob.VolumeID, from, to state.ServerID, begin func() (done bool, err error)) {
	p, err := h.Redundancy.Follow(id, from, to, begin)
	h.answerProgress(ctx, p, err)
}

func (h adminRoutes) answerProgress(ctx *fasthttp.RequestCtx, p redundancy.Progress, err error) {
	var failed *redundancy.CopyError
	switch {
	case errors.As(err, &failed):
		httpx.Error(ctx, fasthttp.StatusInternalServerError, err.Error())
	case err != nil:
		h.api.fail(ctx, err)
	default:
		httpx.JSON(ctx, fasthttp.StatusOK, p)
	}
}

// serveBalance answers GET /vol/balance with the moves that an operator should make. It does not start the moves.
func (h statusRoutes) serveBalance(ctx *fasthttp.RequestCtx) {
	h.Term.AwaitServers()
	if param(ctx, "shards") == "true" {
		httpx.JSON(ctx, fasthttp.StatusOK, map[string][]client.ShardMove{"shardMoves": h.Redundancy.ShardMoves()})
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, map[string][]client.Move{"moves": h.Redundancy.CopyMoves()})
}
