package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"path"
	"slices"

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
			list.Disks = append(list.Disks, wire.ServerDisk{Server: s.URL, Machine: s.Machine, Disk: d})
		}
	})
	list.Disks = append(list.Disks, h.Registry.StateDisks.List(h.Term.Now(), h.Term.Cfg.Pulse)...)
	for _, s := range h.Registry.Down() {
		if !slices.ContainsFunc(list.Disks, func(d wire.ServerDisk) bool { return d.Server == s.URL }) { // its machine may report the disk
			list.Down = append(list.Down, s.URL)
		}
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &list)
}

// serveDiskCommand answers POST /disk/OP. The volume server knows its disks, so it decides.
func (h adminRoutes) serveDiskCommand(ctx *fasthttp.RequestCtx) {
	server := h.api.serverParam(ctx, "server")
	address := h.Term.AddressOf(server)
	command := wire.DiskCommand{Op: path.Base(string(ctx.Path())), Dir: param(ctx, "dir"), Force: param(ctx, "force") == "true"}
	if outcome, ours := h.Registry.StateDisks.Order(h.api.node.Calls, param(ctx, "server"), command); ours && outcome.Refusal != "" {
		httpx.Error(ctx, fasthttp.StatusConflict, address+": "+outcome.Refusal)
		return
	} else if ours { // it has replaced the disk, or given it up
		h.Repair.RepairAll(h.Health.ReasonOf)
		httpx.JSON(ctx, fasthttp.StatusOK, &wire.DiskAnswer{Done: true, Disk: wire.Disk{Dir: command.Dir}})
		return
	}
	if _, known := h.Term.Machine.Server(server); !known {
		h.api.fail(ctx, fmt.Errorf("server %s %w: /dir/status lists the servers", address, node.ErrNotFound))
		return
	}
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
	case h.Term.Ctx.Err() != nil: // as when this master's own directory was on that disk. The client asks the next leader
		h.api.fail(ctx, node.ErrNoLeader)
	default:
		httpx.Error(ctx, fasthttp.StatusBadGateway, fmt.Sprintf("the volume server %s does not respond: start it, and repeat the command", address))
	}
}

// serveStateDisk answers wire.PathStateDisk.
func (h internalRoutes) serveStateDisk(ctx *fasthttp.RequestCtx) {
	body, err := httpx.ReadBody(ctx, h.api.beats, 4<<10)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	defer body.Release()
	var d wire.DiskReport
	if err = json.Unmarshal(body.Bytes, &d); err == nil {
		_, _, err = net.SplitHostPort(d.Server)
	}
	if err != nil || d.Dir == "" || !slices.Contains([]string{wire.RoleMaster, wire.RoleFiler, wire.RoleGateway, wire.RoleMachine}, d.Role) {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "this is not the directory of a master, a filer or a gateway")
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, wire.DiskOrder{Command: h.Registry.StateDisks.Note(&d, h.Term.Now())})
}

// serveForget answers POST /vol/forget.
func (h adminRoutes) serveForget(ctx *fasthttp.RequestCtx) {
	h.Term.AwaitServers()
	v, ok := h.namedVolume(ctx)
	if !ok {
		return
	}
	if err := h.Cleanup.Forget(v); err != nil {
		h.api.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
}
