package httpapi

import (
	"errors"
	"fmt"
	"path"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/topology"
)

// serveDisks answers GET /disk/list.
func (h statusRoutes) serveDisks(ctx *fasthttp.RequestCtx) {
	list := wire.DiskList{Disks: []wire.ServerDisk{}, Down: []string{}}
	h.Term.AwaitServers()
	h.Term.Tree.WalkServers(func(s topology.ServerStatus) {
		for _, d := range s.Disks {
			list.Disks = append(list.Disks, wire.ServerDisk{Server: s.URL, Disk: d})
		}
	})
	for _, s := range h.Registry.Down() {
		list.Down = append(list.Down, s.URL)
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &list)
}

// serveDiskCommand answers POST /disk/OP. The volume server knows its disks, so it decides.
func (h adminRoutes) serveDiskCommand(ctx *fasthttp.RequestCtx) {
	server := h.api.serverParam(ctx, "server")
	address := h.Term.AddressOf(server)
	if _, known := h.Term.Machine.Server(server); !known {
		h.api.fail(ctx, fmt.Errorf("server %s %w: /dir/status lists the servers", address, node.ErrNotFound))
		return
	}
	command := wire.DiskCommand{Op: path.Base(string(ctx.Path())), Dir: param(ctx, "dir"), Force: param(ctx, "force") == "true"}
	if command.Op == wire.DiskMove {
		id, err := blob.ParseVolumeID(param(ctx, "volumeId"))
		if err != nil {
			h.api.fail(ctx, fmt.Errorf("%w volumeId: %w", node.ErrMalformed, err))
			return
		}
		command.Volume = uint32(id)
	}
	var answer wire.DiskAnswer
	var refused *client.StatusError
	switch err := h.Term.Order(string(server), wire.PathDisk, command, &answer); {
	case err == nil:
		if command.Op == wire.DiskReplace || command.Op == wire.DiskForget { // the copies will not come back
			h.Repair.RepairAll(h.Health.ReasonOf)
		}
		httpx.JSON(ctx, fasthttp.StatusOK, &answer)
	case errors.Is(err, client.ErrNotFound) && command.Op != wire.DiskMove:
		httpx.Error(ctx, fasthttp.StatusConflict, fmt.Sprintf("the volume server %s is too old for commands on disks: upgrade it", address))
	case errors.As(err, &refused):
		httpx.Error(ctx, fasthttp.StatusConflict, address+": "+refused.Message)
	default:
		httpx.Error(ctx, fasthttp.StatusBadGateway, fmt.Sprintf("the volume server %s does not respond: start it, and repeat the command", address))
	}
}
