package httpapi

import (
	"encoding/json"
	"fmt"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// serveHeartbeat answers POST /internal/heartbeat and /internal/heartbeat/packed. A follower responds with the leader's address.
func (api *Server) serveHeartbeat(ctx *fasthttp.RequestCtx) {
	if !httpx.Allow(ctx, fasthttp.MethodPost) {
		return
	}
	var hb wire.Heartbeat
	var err error
	// Older volume servers that have lost their leader keep sending full reports to all masters. Only a leader reads such a report.
	heard := !isLong(ctx) || api.leadership.Leading() != nil
	if heard {
		err = api.readHeartbeat(ctx, &hb)
	}
	if err == nil {
		err = api.node.Lineage.CheckServer(&hb)
	}
	if err == nil && !httpx.NamesStore(ctx) {
		err = api.admitOlder(api.leadership.Leading(), &hb)
	}
	if err != nil {
		api.fail(ctx, err)
		return
	}
	reply := wire.HeartbeatReply{Cluster: api.node.ClusterID().String(), VolumeSizeLimitBytes: api.node.Cfg.VolumeSizeLimitBytes,
		PulseMillis: api.node.Cfg.Pulse.Milliseconds(), Packed: true, Store: api.node.Line()}
	if _, known := api.node.Machine.Server(state.ServerID(hb.URL)); !known {
		reply.Stranger = api.node.Machine.LastVolumeID() > 0
	}
	for _, member := range api.node.Store.Members() {
		reply.Masters = append(reply.Masters, member.ID)
	}
	if t := api.leadership.Leading(); t != nil && heard {
		reply.Leader = api.node.Cfg.Address
		if err = t.Registry.AnswerHeartbeat(&hb, &reply); err == nil {
			t.Stores.Strangers.AddAliases(hb.Aliases)
		}
	} else if leader, ok := api.node.Store.Leader(); ok && leader != api.node.Cfg.Address {
		reply.Leader = leader
	} else {
		if t := api.leadership.Latest(); t != nil {
			t.Term.Lag.Refused.Store(true)
		}
		err = node.ErrNoLeader
	}
	if err != nil {
		api.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &reply)
}

// longBytes is the length above which only a leader reads a heartbeat, and only a few at a time. A heartbeat without volumes is far shorter.
const longBytes = 16 << 10

func isLong(ctx *fasthttp.RequestCtx) bool { return ctx.Request.Header.ContentLength() > longBytes }

// readHeartbeat reads and decodes the body of a request. It returns ErrBadHeartbeat, or an error of httpx.ReadBody.
func (api *Server) readHeartbeat(ctx *fasthttp.RequestCtx, hb *wire.Heartbeat) error {
	body, err := httpx.ReadBody(ctx, api.beats, heartbeatLimit)
	if err != nil {
		return err
	}
	defer body.Release()
	if len(body.Bytes) > longBytes {
		api.decoding <- struct{}{} // waiters proceed in order of arrival
		defer func() { <-api.decoding }()
	}
	api.node.Metrics.ReadBytes.Add(float64(len(body.Bytes)))
	if err := json.Unmarshal(body.Bytes, hb); err != nil {
		return fmt.Errorf("%w: %w", topology.ErrBadHeartbeat, err)
	}
	if string(ctx.Path()) != wire.PathHeartbeatPacked {
		return nil
	}
	if hb.Volumes, err = wire.UnpackVolumes(hb.Packed); err != nil {
		return fmt.Errorf("%w: %w", topology.ErrBadHeartbeat, err)
	}
	hb.Packed = nil
	return nil
}
