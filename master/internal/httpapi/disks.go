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
	"weed/master/internal/cleanup"
	"weed/master/internal/leadership"
	"weed/master/internal/node"
	"weed/topology"
)

// serveDisks answers GET /disk/list.
func (h statusRoutes) serveDisks(ctx *fasthttp.RequestCtx) {
	list := wire.DiskList{Disks: []wire.ServerDisk{}, Down: []string{}}
	h.Term.AwaitServers()
	awaiting := session(h).awaitingSeats()
	h.Term.Tree.WalkServers(func(s topology.ServerStatus) {
		for _, d := range s.Disks {
			d.AwaitsSeat = awaiting[s.URL]
			list.Disks = append(list.Disks, wire.ServerDisk{Server: s.URL, Machine: s.Machine, Draining: h.Term.Tree.Draining(s.Name), Disk: d})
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

// serveDiskCommand answers POST /disk/OP. A machine with -disks decides on each replacement, and on every command for a disk that has no
// volume server. Otherwise the volume server decides.
func (h adminRoutes) serveDiskCommand(ctx *fasthttp.RequestCtx) {
	server := h.api.serverParam(ctx, "server")
	address := h.Term.AddressOf(server)
	command := wire.DiskCommand{Op: path.Base(string(ctx.Path())), Dir: param(ctx, "dir"), Force: param(ctx, "force") == "true"}
	if command.Op == wire.DiskReplace { // a client that has lost its connection repeats the command, which then waits for the first one
		h.api.replacing.Lock()
		defer h.api.replacing.Unlock()
	}
	record, known := h.Term.Machine.Server(server)
	if named := param(ctx, "server"); h.Registry.StateDisks.IsOfMachine(named, command.Dir) || known && command.Op == wire.DiskReplace && h.hasOwnDisks(record.Machine) {
		// A machine of release 0.5.0 takes no command for a disk that is in service.
		if outcome, taken := h.Registry.StateDisks.Order(h.Term.Ctx, named, command); taken {
			h.respondForMachine(ctx, address, command, outcome)
			return
		}
	}
	if !known {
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
	err := h.Term.Order(string(server), wire.PathDisk, command, &answer)
	switch {
	case err == nil:
		if command.Op == wire.DiskReplace || command.Op == wire.DiskForget { // the copies will not come back
			h.Redundancy.RepairAll(h.Health.ReasonOf)
		}
		httpx.JSON(ctx, fasthttp.StatusOK, &answer)
	case h.Term.Ctx.Err() != nil: // as when this master's own directory was on that disk. The client asks the next leader
		h.api.fail(ctx, node.ErrNoLeader)
	case errors.Is(err, client.ErrNotFound) && command.Op != wire.DiskMove:
		httpx.Error(ctx, fasthttp.StatusConflict, fmt.Sprintf("the volume server %s is too old for commands on disks: upgrade it", address))
	case errors.As(err, &refused):
		httpx.Error(ctx, fasthttp.StatusConflict, address+": "+refused.Message)
	default:
		httpx.Error(ctx, fasthttp.StatusBadGateway, fmt.Sprintf("the volume server %s does not respond: start it, and repeat the command", address))
	}
}

// hasOwnDisks reports whether a machine was started with -disks. A server with -dir may name its machine too, but its master does not.
func (h adminRoutes) hasOwnDisks(machine string) bool {
	return machine != "" && slices.ContainsFunc(h.api.leadership.Members(), func(m leadership.MemberReport) bool { return m.Machine == machine })
}

func (h adminRoutes) respondForMachine(ctx *fasthttp.RequestCtx, address string, command wire.DiskCommand, outcome wire.DiskOutcome) {
	switch {
	case outcome.Refusal == "": // it has replaced the disk, or given it up
		h.Redundancy.RepairAll(h.Health.ReasonOf)
		httpx.JSON(ctx, fasthttp.StatusOK, &wire.DiskAnswer{Done: true, Same: outcome.Same, Disk: wire.Disk{Dir: command.Dir}})
	case h.Term.Ctx.Err() != nil: // the machine reports to the next leader, and the client asks there
		h.api.fail(ctx, node.ErrNoLeader)
	default:
		httpx.Error(ctx, fasthttp.StatusConflict, address+": "+outcome.Refusal)
	}
}

// serveDiskOrders answers wire.PathDiskOrders.
func (h internalRoutes) serveDiskOrders(ctx *fasthttp.RequestCtx) {
	body, err := httpx.ReadBody(ctx, h.api.beats, 64<<10)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	defer body.Release()
	var asked wire.DiskOrderRequest
	if json.Unmarshal(body.Bytes, &asked) != nil || len(asked.Seats) > len(asked.Servers) {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "name the volume servers of the machine")
		return
	}
	marks := session(h).drainMarks(asked.Servers)
	for i, seat := range asked.Seats {
		seat.Drained = seat.Drained && (marks == nil || marks[i]) // after this response, the machine may use the disk again
		if isShortLine(asked.Servers[i]) && isShortLine(string(seat.State)) {
			h.Registry.Seats.Note(asked.Servers[i], seat, h.Term.Now())
		}
	}
	order := h.Registry.StateDisks.Next(asked.Servers)
	order.Draining = marks
	httpx.JSON(ctx, fasthttp.StatusOK, order)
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
	d.Warning, d.Stuck = "", "" // status shows these as advice, and only disks with volumes have them
	httpx.JSON(ctx, fasthttp.StatusOK, wire.DiskOrder{Command: h.Registry.StateDisks.Note(&d, h.Term.Now())})
}

// serveMetadataCopy answers wire.PathMetadataCopy.
func (h internalRoutes) serveMetadataCopy(ctx *fasthttp.RequestCtx) {
	body, err := httpx.ReadBody(ctx, h.api.beats, 4<<10)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	defer body.Release()
	var c wire.MetadataCopy
	if err = json.Unmarshal(body.Bytes, &c); err == nil {
		_, _, err = net.SplitHostPort(c.Server)
	}
	if err != nil || c.Dir == "" {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "name the server and the directory of the metadata")
		return
	}
	h.Registry.Metadata.Note(c.Server, c, h.Term.Now())
	httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
}

// serveSeatTurn answers wire.PathSeatTurn.
func (h internalRoutes) serveSeatTurn(ctx *fasthttp.RequestCtx) {
	body, err := httpx.ReadBody(ctx, h.api.beats, 1<<10)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	defer body.Release()
	var asked wire.SeatTurn
	switch {
	case json.Unmarshal(body.Bytes, &asked) != nil || asked.Machine == "":
		httpx.Error(ctx, fasthttp.StatusBadRequest, "name the machine that wants the turn")
	case !h.Registry.SeatTurn.Take(asked.Machine, h.Term.Started, h.Term.Now()):
		httpx.Error(ctx, fasthttp.StatusConflict, "another machine may be moving its master: ask again later")
	default:
		httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
	}
}

// serveForget answers POST /vol/forget.
func (h adminRoutes) serveForget(ctx *fasthttp.RequestCtx) {
	h.Term.AwaitServers()
	var err error
	id, _ := blob.ParseVolumeID(param(ctx, "volumeId")) // namedVolume reports the error
	if set := h.Term.Machine.View().SetOf(id); set != nil && !set.Columns[id-set.First].Ordinary {
		err = h.Redundancy.Sets.Forget(set.First, cleanup.ErrBrokenDisk)
	} else if v, ok := h.namedVolume(ctx); ok {
		err = h.Cleanup.Forget(v)
	} else {
		return
	}
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
}
