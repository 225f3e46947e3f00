package httpapi

import (
	"errors"
	"fmt"
	"strings"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/state"
	"weed/topology"
)

// Marked is the response to /vol/mark.
type Marked struct {
	VolumeID blob.VolumeID `json:"volumeId"`
	ReadOnly bool          `json:"readonly"`
	Servers  []string      `json:"servers"` // all servers with a copy, the primary first
}

// serveMark answers POST /vol/mark: it sets or clears the operator's read-only mark on all copies of a
// volume.
func (h adminRoutes) serveMark(ctx *fasthttp.RequestCtx) {
	order, err := readMark(ctx)
	if err != nil {
		httpx.Error(ctx, fasthttp.StatusBadRequest, err.Error())
		return
	}
	id := blob.VolumeID(order.ID)
	at, err := h.locate(id, "", nil)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	if failed := h.mark(at, order); len(failed) > 0 {
		httpx.Error(ctx, fasthttp.StatusInternalServerError, fmt.Sprintf(
			"volume %d was marked on %d of %d servers, but not on %s: try again", id, len(at)-len(failed), len(at),
			strings.Join(failed, ", ")))
		return
	}
	if order.ReadOnly {
		h.awaitUnwritable(id)
	}
	h.Term.Log.Info("volume marked", "volume", order.ID, "readOnly", order.ReadOnly, "copies", len(at))
	answer := Marked{VolumeID: id, ReadOnly: order.ReadOnly}
	for _, l := range at {
		answer.Servers = append(answer.Servers, l.URL)
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &answer)
}

// readMark reads the parameters of a mark. The error says what to give.
func readMark(ctx *fasthttp.RequestCtx) (wire.MarkVolume, error) {
	id, err := blob.ParseVolumeID(param(ctx, "volumeId"))
	if err != nil {
		return wire.MarkVolume{}, fmt.Errorf("volumeId: %w", err)
	}
	switch value := param(ctx, "readonly"); value {
	case "true", "false":
		return wire.MarkVolume{ID: uint32(id), ReadOnly: value == "true"}, nil
	default:
		return wire.MarkVolume{}, fmt.Errorf("readonly: %.32q is neither true nor false", value)
	}
}

// mark tells every server to mark its copy. It returns the servers that failed, each with the reason.
func (h adminRoutes) mark(at []*topology.Location, order wire.MarkVolume) (failed []string) {
	errs := make([]error, len(at))
	async.Each(h.Term.Clock, len(at), func(i int) { errs[i] = h.Term.Order(at[i].Name, wire.PathVolumeMark, order, nil) })
	for i, err := range errs {
		if err == nil {
			continue
		}
		h.Term.Log.Error("could not mark a volume", "server", at[i].URL, "volume", order.ID, "readOnly", order.ReadOnly, "err", err)
		reason := "it can't be reached"
		var refused *client.StatusError
		if errors.As(err, &refused) {
			reason = refused.Message
		}
		failed = append(failed, at[i].URL+" ("+reason+")")
	}
	return failed
}

// awaitUnwritable waits for the heartbeats that make the volume and its record read-only. After that, the caller is assigned no fid of the
// volume, and sees the mark. The heartbeats are in flight, and take one interval at most.
func (h adminRoutes) awaitUnwritable(id blob.VolumeID) {
	end := h.Term.Clock.Now().Add(h.Term.Cfg.Pulse)
	var buf [8]*topology.Location
	for {
		heard := h.Term.News.Wait()
		_, about, known := h.Term.Tree.Lookup(id, buf[:0])
		recorded, ok := h.Term.Machine.Volume(id)
		if (!known || !about.Writable) && (!ok || recorded.State != state.Writable) {
			return
		}
		if h.Term.Clock.Wait(h.Term.Ctx, end, heard) != async.Signaled {
			return
		}
	}
}
