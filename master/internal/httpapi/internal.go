package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/internal/groups"
	"weed/master/internal/node"
	"weed/master/internal/shared"
	"weed/master/state"
)

// serveCommands answers GET /internal/commands.
func (api *Server) serveCommands(ctx *fasthttp.RequestCtx) {
	if httpx.Allow(ctx, fasthttp.MethodGet) {
		httpx.JSON(ctx, fasthttp.StatusOK, wire.KnownCommands{Store: api.node.Line(), Kinds: state.Kinds(), Schemes: true})
	}
}

// serveExtents answers wire.PathExtents.
func serveExtents(api *Server, ctx *fasthttp.RequestCtx) {
	var sent wire.Extents
	switch {
	case !httpx.AllowOnly(ctx, getPost...):
	case ctx.IsGet():
		httpx.JSON(ctx, fasthttp.StatusOK, api.leadership.Extents.All())
	case !api.readJSON(ctx, "list of lengths", &sent):
	case api.leadership.Extents.Put(&sent):
		httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
	default:
		httpx.Error(ctx, fasthttp.StatusConflict, "these lengths are of another cluster")
	}
}

// serveShared answers shared.Path.
func serveShared(api *Server, ctx *fasthttp.RequestCtx) {
	var request shared.Message
	if !httpx.AllowOnly(ctx, fasthttp.MethodPost) || !api.readJSON(ctx, "page of a table", &request) {
		return
	}
	switch response, err := api.node.Shared.Serve(&request); {
	case err == nil:
		httpx.JSON(ctx, fasthttp.StatusOK, &response)
	case errors.Is(err, shared.ErrNoTable):
		httpx.Error(ctx, fasthttp.StatusNotFound, err.Error())
	default:
		httpx.Error(ctx, fasthttp.StatusConflict, err.Error())
	}
}

// serveConfigure answers POST /internal/volume/configure: a volume server asks for the next configuration of a
// volume, and learns which one is in force.
func (h internalRoutes) serveConfigure(ctx *fasthttp.RequestCtx) {
	var order wire.VolumeConfig
	if !h.api.readJSON(ctx, "configuration", &order) {
		return
	}
	var v *state.Volume
	err := h.Reconcile.Lengths.Admit(&order)
	if err == nil {
		v, err = h.Groups.AwaitSwap(h.Groups.Configure(&order))
	}
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, node.ConfigOf(v))
}

// serveConfigureMany is serveConfigure for several volumes, each of which succeeds or fails by itself.
func (h internalRoutes) serveConfigureMany(ctx *fasthttp.RequestCtx) {
	var orders []wire.VolumeConfig
	if !h.api.readJSON(ctx, "configuration", &orders) {
		return
	}
	if len(orders) > wire.MaxConfigured {
		httpx.Error(ctx, fasthttp.StatusBadRequest, fmt.Sprintf("%d configurations: send %d at most", len(orders), wire.MaxConfigured))
		return
	}
	// All swaps are queued before the first wait, so that they share an entry of the Raft log.
	queued := make([]*groups.Swap, len(orders))
	outcomes := make([]wire.Configured, len(orders))
	for i := range orders {
		if err := h.Reconcile.Lengths.Admit(&orders[i]); err != nil {
			outcomes[i].Error = err.Error()
		} else {
			queued[i] = h.Groups.Configure(&orders[i])
		}
	}
	for i, s := range queued {
		if s == nil {
			continue
		}
		if v, err := h.Groups.AwaitSwap(s); err != nil {
			outcomes[i].Error = err.Error()
		} else {
			outcomes[i].InForce = node.ConfigOf(v)
		}
	}
	httpx.JSON(ctx, fasthttp.StatusOK, outcomes)
}

// serveFront answers wire.PathFront.
func (h internalRoutes) serveFront(ctx *fasthttp.RequestCtx) {
	body, err := httpx.ReadBody(ctx, h.api.beats, 1024)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	defer body.Release()
	var f wire.Front
	if err = json.Unmarshal(body.Bytes, &f); err == nil {
		_, _, err = net.SplitHostPort(f.Address)
	}
	if err != nil || f.Role != wire.RoleFiler && f.Role != wire.RoleGateway {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "this is not the report of a filer or a gateway")
		return
	}
	h.Registry.Fronts.Note(f, h.Term.Now())
	httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
}

// serveFronts answers wire.PathFronts.
func (h internalRoutes) serveFronts(ctx *fasthttp.RequestCtx) {
	list := h.Registry.Fronts.List
	if ctx.QueryArgs().Has(wire.AskLastGateway) {
		list = h.Registry.Fronts.ForNextLeader
	}
	httpx.JSON(ctx, fasthttp.StatusOK, list(h.Term.Now(), h.Term.Cfg.Pulse))
}
