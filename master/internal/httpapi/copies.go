package httpapi

import (
	"cmp"
	"fmt"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/master/internal/node"
	"weed/master/state"
)

// copiesRequest is a new placement, and the volumes that it is for.
type copiesRequest struct {
	to         blob.Placement
	from       *blob.Placement
	collection *string
	id         blob.VolumeID
	dry        bool
}

func parseCopiesRequest(ctx *fasthttp.RequestCtx) (r copiesRequest, err error) {
	// The empty code means 000 elsewhere. Here that would delete copies because of a missing parameter.
	if param(ctx, "replication") == "" {
		return r, fmt.Errorf("%w replication: give three digits, such as 001", node.ErrMalformed)
	}
	if r.to, err = blob.ParsePlacement(param(ctx, "replication")); err != nil {
		return r, err
	}
	if text := params(ctx, "from"); len(text) > 0 {
		r.from = new(blob.Placement)
		if *r.from, err = blob.ParsePlacement(text[0]); err != nil {
			return r, err
		}
	}
	if names := params(ctx, "collection"); len(names) > 0 {
		r.collection = &names[0]
	}
	if text := params(ctx, "volumeId"); len(text) > 0 {
		if r.id, err = blob.ParseVolumeID(text[0]); err != nil {
			return r, err
		}
	}
	switch dry := param(ctx, "dry"); dry {
	case "true", "false", "":
		r.dry = dry == "true"
		return r, nil
	default:
		return r, fmt.Errorf("%w dry: give true or false", node.ErrMalformed)
	}
}

// names reports whether a volume has the id and the collection of the request.
func (r *copiesRequest) names(v *state.Volume) bool {
	return node.Served(v) && (r.id == 0 || v.ID == r.id) && (r.collection == nil || v.Collection == *r.collection)
}

func (r *copiesRequest) selectsSet(s *state.Set) bool {
	return r.id == 0 && (r.collection == nil || s.Collection == *r.collection) && (r.from == nil || s.Placement == *r.from)
}

// isUnderWay reports whether a volume is being changed as the request says.
func (r *copiesRequest) isUnderWay(v *state.Volume) bool {
	return r.names(v) && v.Change.Pending() && v.Change.Wanted == r.to
}

// serveCopies answers POST /vol/copies: existing volumes are to have another replication.
func (h adminRoutes) serveCopies(ctx *fasthttp.RequestCtx) {
	r, err := parseCopiesRequest(ctx)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	h.Term.AwaitServers()
	var volumes []*state.Volume
	found := false
	for v := range h.Term.Machine.View().Volumes() {
		found = found || r.names(v)
		if r.names(v) && (r.from == nil || v.Placement == *r.from || v.Coding().Raised && v.Asked() == *r.from) || r.isUnderWay(v) {
			volumes = append(volumes, v)
		}
	}
	for set := range h.Term.Machine.View().Sets() {
		found = found || r.selectsSet(set)
	}
	sets, err := h.Redundancy.Sets.CheckPlacement(r.to, r.selectsSet)
	switch err := cmp.Or(h.Term.RefuseColumn(r.id), err); {
	case err != nil:
		h.api.fail(ctx, err)
		return
	case !found && r.id != 0:
		h.api.fail(ctx, fmt.Errorf("volume %d %w", r.id, node.ErrNotFound))
		return
	case !found && r.collection != nil:
		h.api.fail(ctx, fmt.Errorf("collection %q %w", *r.collection, node.ErrNotFound))
		return
	}
	plan, err := h.Redundancy.ChangeReplication(volumes, r.to, r.dry)
	if err == nil && !r.dry {
		err = h.Redundancy.Sets.SetPlacement(r.to, r.selectsSet)
	}
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	plan.Volumes, plan.Unchanged = plan.Volumes+sets.Volumes, plan.Unchanged+sets.Unchanged
	plan.CopyBytes, plan.Dissolving = plan.CopyBytes+sets.CopyBytes, sets.Dissolving
	plan.DefaultReplication = h.Term.DefaultPlacement().String()
	httpx.JSON(ctx, fasthttp.StatusOK, &plan)
}

// serveCopiesStatus answers GET /vol/copies/status: how far the change of the same parameters is.
func (h statusRoutes) serveCopiesStatus(ctx *fasthttp.RequestCtx) {
	r, err := parseCopiesRequest(ctx)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	left := h.Redundancy.Changes(r.isUnderWay)
	r.from = &r.to // a set has its new replication on record at once
	h.Redundancy.Sets.AddChanges(&left, r.selectsSet)
	httpx.JSON(ctx, fasthttp.StatusOK, &left)
}

// serveReplicateAll answers POST /vol/replicate/all: all missing copies are to be made now.
func (h adminRoutes) serveReplicateAll(ctx *fasthttp.RequestCtx) {
	httpx.JSON(ctx, fasthttp.StatusOK, h.Redundancy.RepairAll(h.Health.ReasonOf))
}
