package master

import (
	"fmt"
	"slices"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/httpx"
	"weed/internal/wire"
	"weed/topology"
)

// serveStalled answers wire.PathStalled, which has the parameters of an assign, and the volume and server that were assigned.
// The leader finds out by itself which servers answer: a client's word takes none out.
func (t *term) serveStalled(ctx *fasthttp.RequestCtx) {
	if !t.cfg.Guard.Permit(ctx) {
		return
	}
	w, err := t.readWish(ctx, false)
	if err == nil {
		err = blob.CheckCollection(w.key.Collection)
	}
	if err != nil {
		t.fail(ctx, err)
		return
	}
	id, err := blob.ParseVolumeID(param(ctx, "volumeId"))
	if err != nil {
		t.fail(ctx, fmt.Errorf("%w volumeId: %w", errMalformed, err))
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, wire.Stalled{Elsewhere: t.goesElsewhere(w.clone(), id, param(ctx, "server"))})
}

// goesElsewhere reports whether a put to a volume at a server is better given up for a new assign.
func (t *term) goesElsewhere(w wish, id blob.VolumeID, server string) bool {
	members, _, _ := t.tree.Lookup(id, nil)
	if !slices.ContainsFunc(members, func(at *topology.Location) bool { return at.URL == server }) {
		// The client has kept its fids for a while, and the server has been left out since.
		_, err := t.pick(w, true)
		return err == nil
	}
	t.listen(members)
	return t.hasBetter(w, members)
}

// serveAbandon answers wire.PathAbandon. It gives a client no new right: one that may ask for it may get a token to delete.
func (t *term) serveAbandon(ctx *fasthttp.RequestCtx) {
	if !t.decides(ctx) {
		return
	}
	fid, err := blob.ParseFileID(param(ctx, "fid"))
	if err != nil {
		t.fail(ctx, fmt.Errorf("%w fid: %w", errMalformed, err))
		return
	}
	t.leftovers.add(leftover{fid: fid})
	httpx.JSON(ctx, fasthttp.StatusAccepted, struct{}{})
}
