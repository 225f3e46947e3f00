package httpapi

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/internal/allocate"
	"weed/master/internal/node"
	"weed/topology"
)

// serveAssign answers /dir/assign.
func (h blobRoutes) serveAssign(ctx *fasthttp.RequestCtx) {
	if !h.api.cfg.Guard.Permit(ctx) {
		return
	}
	a, err := h.assign(ctx)
	if err != nil {
		h.Term.Metrics.Refused.Inc()
		h.api.fail(ctx, err)
		return
	}
	h.api.grant(ctx, writeUse(ctx), a.FID(), a.Count)
	if httpx.Pretty(ctx) {
		at := a.Target.Locations[0]
		httpx.JSON(ctx, fasthttp.StatusOK, struct {
			FID       string `json:"fid"`
			URL       string `json:"url"`
			PublicURL string `json:"publicUrl"`
			Count     uint64 `json:"count"`
		}{a.FID().String(), at.URL, at.PublicURL, a.Count})
		return
	}
	var buf [256]byte
	b := append(buf[:0], `{"fid":"`...)
	b = a.FID().AppendText(b)
	b = append(b, a.Target.Rendered...)
	b = strconv.AppendUint(b, a.Count, 10)
	if a.Count > 1 { // only a range can outlast its volume's space
		b = h.appendLimits(b, a.Target)
	}
	httpx.RawJSON(ctx, fasthttp.StatusOK, append(b, '}'))
}

// appendLimits appends the fields MostBytes and BytesPerSecond of client.Assignment, if they limit anything.
func (h blobRoutes) appendLimits(b []byte, target *topology.Target) []byte {
	pace := h.Redundancy.Freeing.Pace()
	if most := h.Allocate.RangeBytes(target, pace); most > 0 {
		b = strconv.AppendInt(append(b, `,"mostBytes":`...), most, 10)
	}
	if pace > 0 {
		b = strconv.AppendInt(append(b, `,"bytesPerSecond":`...), pace, 10)
	}
	return b
}

// orSlowDown replaces the error of a write that has found no space, if an encoding or a vacuum is about to free some.
func (h blobRoutes) orSlowDown(err error) error {
	if err == nil || !h.Redundancy.Freeing.Expected() {
		return err
	}
	for _, kind := range []error{topology.ErrNoFreeSlots, topology.ErrCannotPlace, topology.ErrNoWritable, node.ErrOrder, node.ErrDiskFull} {
		if errors.Is(err, kind) {
			return errSlowDown
		}
	}
	return err
}

func (h blobRoutes) assign(ctx *fasthttp.RequestCtx) (allocate.Assignment, error) {
	w, err := h.readWrite(ctx, false)
	if err != nil {
		return allocate.Assignment{}, err
	}
	for {
		target, err := h.Allocate.Pick(w, !ctx.IsHead()) // HEAD changes nothing
		if err = h.orSlowDown(err); err != nil {
			h.noteFailure(ctx, w, err)
			return allocate.Assignment{}, err
		}
		a, err := h.Allocate.AssignTo(h.Allocate.Best(w, h.Allocate.Nearer(w, target), &allocate.Attempts{}), w.Count)
		if !errors.Is(err, allocate.ErrReclaimed) {
			return a, err
		}
	}
}

// serveStalled answers wire.PathStalled. The request has the parameters of an assign, plus the assigned volume and server. The leader probes
// the servers itself: a client's report alone never excludes a server.
func (h blobRoutes) serveStalled(ctx *fasthttp.RequestCtx) {
	if !h.api.cfg.Guard.Permit(ctx) {
		return
	}
	w, err := h.api.readWish(ctx, false)
	if err == nil {
		err = blob.CheckCollection(w.Key.Collection)
	}
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	id, err := blob.ParseVolumeID(param(ctx, "volumeId"))
	if err != nil {
		h.api.fail(ctx, fmt.Errorf("%w volumeId: %w", node.ErrMalformed, err))
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, wire.Stalled{Elsewhere: h.Allocate.GoesElsewhere(w.Clone(), id, param(ctx, "server"))})
}

// serveAbandon answers wire.PathAbandon. It gives a client no new right: a client that may call it could also get a token to delete.
func (h blobRoutes) serveAbandon(ctx *fasthttp.RequestCtx) {
	if !h.api.decides(ctx) {
		return
	}
	fid, err := blob.ParseFileID(param(ctx, "fid"))
	if err != nil {
		h.api.fail(ctx, fmt.Errorf("%w fid: %w", node.ErrMalformed, err))
		return
	}
	h.api.leftovers.Abandon(fid)
	httpx.JSON(ctx, fasthttp.StatusAccepted, struct{}{})
}
