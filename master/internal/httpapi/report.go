package httpapi

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/internal/health"
	"weed/master/internal/node"
	"weed/master/internal/registry"
	"weed/master/state"
	"weed/topology"
)

type nodeReport struct {
	URL       string `json:"Url"`
	PublicURL string `json:"PublicUrl"`
	Machine   string `json:",omitempty"`
	Max       int
	Free      int
	Volumes   int
	VolumeIDs string `json:"VolumeIds"` // "1-3 7"

	Shards     int   `json:",omitempty"`
	ShardBytes int64 `json:",omitempty"`
}

type rackReport struct {
	ID        string `json:"Id"`
	Max, Free int
	DataNodes []nodeReport
}

type dataCenterReport struct {
	ID        string `json:"Id"`
	Max, Free int
	Racks     []rackReport
}

type layoutReport struct {
	Collection  string          `json:"collection"`
	Replication string          `json:"replication"`
	TTL         string          `json:"ttl"`
	Writables   []blob.VolumeID `json:"writables"`
}

// treeReport is the topology. The layouts appear twice, because clients know both spellings.
type treeReport struct {
	Max, Free   int
	DataCenters []dataCenterReport
	Layouts     []layoutReport `json:"layouts"`
	LayoutsToo  []layoutReport `json:"Layouts"`
}

func (h statusRoutes) report() treeReport {
	r := treeReport{DataCenters: []dataCenterReport{}, Layouts: []layoutReport{}}
	h.Term.Tree.Walk(func(s topology.ServerStatus) {
		if n := len(r.DataCenters); n == 0 || r.DataCenters[n-1].ID != s.DataCenter {
			r.DataCenters = append(r.DataCenters, dataCenterReport{ID: s.DataCenter})
		}
		center := &r.DataCenters[len(r.DataCenters)-1]
		if n := len(center.Racks); n == 0 || center.Racks[n-1].ID != s.Rack {
			center.Racks = append(center.Racks, rackReport{ID: s.Rack})
		}
		rack := &center.Racks[len(center.Racks)-1]
		shards, shardBytes := h.Redundancy.ShardsOn(state.ServerID(s.Name))
		rack.DataNodes = append(rack.DataNodes, nodeReport{URL: s.URL, PublicURL: s.PublicURL, Machine: s.Machine,
			Max: s.Max, Free: s.Free, Volumes: len(s.Volumes), VolumeIDs: idRanges(s.Volumes), Shards: shards, ShardBytes: shardBytes})
		for _, sum := range []struct{ max, free *int }{{&r.Max, &r.Free}, {&center.Max, &center.Free}, {&rack.Max, &rack.Free}} {
			*sum.max += s.Max
			*sum.free += s.Free
		}
	})
	for _, l := range h.Term.Tree.Layouts() {
		r.Layouts = append(r.Layouts, layoutReport{l.Key.Collection, l.Key.Placement.String(), l.Key.TTL.String(), l.Writables})
	}
	r.LayoutsToo = r.Layouts
	return r
}

// idRanges writes the ids of volumes, which are in order, as ranges with spaces between.
func idRanges(volumes []wire.VolumeInfo) string {
	var b []byte
	for i := 0; i < len(volumes); {
		j := i
		for j+1 < len(volumes) && volumes[j+1].ID == volumes[j].ID+1 {
			j++
		}
		if len(b) > 0 {
			b = append(b, ' ')
		}
		b = strconv.AppendUint(b, uint64(volumes[i].ID), 10)
		if j > i {
			b = strconv.AppendUint(append(b, '-'), uint64(volumes[j].ID), 10)
		}
		i = j + 1
	}
	return string(b)
}

// serveDirStatus answers /dir/status. Scripts assume that every server in the response is up, so servers that are
// down are listed only on request.
func (h statusRoutes) serveDirStatus(ctx *fasthttp.RequestCtx) {
	answer := struct {
		Version  string
		Topology treeReport
		Down     []registry.DownServer `json:",omitempty"`
	}{Version: h.api.cfg.Version, Topology: h.report()}
	switch down := param(ctx, "down"); down {
	case "true":
		answer.Down = h.Registry.Down()
	case "", "false":
	default:
		httpx.Error(ctx, fasthttp.StatusBadRequest, fmt.Sprintf("down: %.32q is neither true nor false", down))
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &answer)
}

// CopyReport is one copy of a volume, with the masters' record of that volume. A copy that is not a member is an orphan replica.
type CopyReport struct {
	wire.VolumeInfo
	Epoch   uint64
	Primary string
	Members []string // the primary first
	State   string   // "creating", "writable", "readonly", "deleting"; "stray"
	Copies  int      // the number that the placement requires
	Doing   string   `json:",omitempty"` // the repair or move in progress
	Reason  string   `json:",omitempty"` // why the volume is degraded or the copy is an orphan, and what helps
	Warns   bool     `json:",omitempty"` // Reason is a warning: the volume takes blobs all the same
	Sealed  bool     `json:",omitempty"` // the volume is erasure-coded or on its way, and is not assigned
}

// seaweedCopy is a CopyReport in the form that SeaweedFS uses.
type seaweedCopy struct {
	CopyReport
	TTL blob.TTL `json:"Ttl"` // as an object: Count, and Unit as in a volume's superblock
}

func (h statusRoutes) reportCopy(server string, info wire.VolumeInfo) CopyReport {
	if info.Column.Set != 0 {
		return h.reportColumn(server, info)
	}
	r := CopyReport{VolumeInfo: info, Members: []string{}, State: "stray"}
	v, ok := h.Term.Machine.Volume(blob.VolumeID(info.ID))
	if !ok {
		r.Reason = h.Health.WhyStray(nil, &info, state.ServerID(server))
		return r
	}
	r.Epoch, r.Primary, r.Members, r.Copies = v.Epoch, h.Term.LastAddressOf(v.Primary), h.Term.AddressesOf(v.Members), v.Copies()
	r.Doing, r.Sealed = h.Redundancy.Doing(v.ID), v.Coding().Sealed
	if slices.Contains(v.Members, state.ServerID(server)) && h.Term.Tree.Presence(v.ID, server).Holds {
		r.State, r.Reason = v.State.String(), h.Health.ReasonOf(v)
		r.Warns = r.Reason != "" && h.Health.OnlyWarns(v)
		h.noteMissing(&r, v)
	} else {
		r.Reason = h.Health.WhyStray(v, &info, state.ServerID(server))
	}
	return r
}

// reportAway returns the report of a volume that has no copy on any running server.
func (h statusRoutes) reportAway(v *state.Volume) CopyReport {
	p := v.Placement
	return CopyReport{
		VolumeInfo: wire.VolumeInfo{ID: uint32(v.ID), Collection: v.Collection, TTL: v.TTL.String(), Version: int(v.DiskVersion),
			ReplicaPlacement: wire.ReplicaPlacement{
				DiffDataCenterCount: int(p.DataCenters), DiffRackCount: int(p.Racks), SameRackCount: int(p.Servers),
			}},
		Epoch: v.Epoch, Primary: h.Term.LastAddressOf(v.Primary), Members: h.Term.AddressesOf(v.Members), State: v.State.String(), Copies: v.Copies(),
		Doing: h.Redundancy.Doing(v.ID), Reason: h.Health.ReasonOf(v), Sealed: v.Coding().Sealed,
	}
}

// noteMissing marks a copy as read-only if other copies of its volume are missing. The copy's own server can't know that.
func (h statusRoutes) noteMissing(r *CopyReport, v *state.Volume) {
	var buf [8]*topology.Location
	if at, _, _ := h.Term.Tree.Lookup(v.ID, buf[:0]); len(at) >= max(len(v.Members), v.Placement.Copies()) {
		return
	}
	r.ReadOnly = true
	if r.ReadOnlyReason != "" {
		r.ReadOnlyReason += ", "
	}
	r.ReadOnlyReason += "copies missing"
}

type versionReport struct{ Version string }

// serveHealth answers /healthz: the process is up.
func (api *Server) serveHealth(ctx *fasthttp.RequestCtx) {
	if httpx.Allow(ctx, fasthttp.MethodGet) {
		httpx.JSON(ctx, fasthttp.StatusOK, versionReport{api.cfg.Version})
	}
}

// serveReady answers /readyz: this master leads and has caught up, or can forward requests to the leader.
func (api *Server) serveReady(ctx *fasthttp.RequestCtx) {
	if !httpx.Allow(ctx, fasthttp.MethodGet) {
		return
	}
	t := api.leadership.Leading()
	if _, ok := api.leadership.OtherLeader(); !ok && t == nil {
		api.fail(ctx, node.ErrNoLeader)
		return
	}
	answer := struct {
		versionReport
		Troubles []health.Complaint `json:",omitempty"` // of volumes, as the leader sees them
		Awaits   string             `json:",omitempty"` // volume servers that must report before the leader knows all volumes again
		Degraded string             `json:",omitempty"` // why the other masters can't count on this master
	}{versionReport: versionReport{api.cfg.Version}, Degraded: api.node.Store.Trouble()}
	if t != nil {
		answer.Awaits, answer.Troubles = t.Recovery.WhatIsAwaited(), t.Health.Current()
	}
	httpx.JSON(ctx, fasthttp.StatusOK, answer)
}
