package httpapi

import (
	"fmt"
	"strconv"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/master/internal/node"
	"weed/master/internal/vacuum"
)

// serveVacuum answers /vol/vacuum. It compacts the volumes whose share of deleted bytes has reached the threshold, or only the named volume.
// The response is like /dir/status, plus the skipped volumes with their reasons. If the named volume fails, the response is an error.
func (h adminRoutes) serveVacuum(ctx *fasthttp.RequestCtx) {
	threshold, id, err := h.readVacuum(ctx)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	skipped, err := h.Vacuum.Now(threshold, id)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, struct {
		Version  string
		Topology treeReport
		Skipped  []vacuum.SkippedVolume
	}{h.api.cfg.Version, statusRoutes(h).report(), skipped})
}

// readVacuum reads the parameters; id is 0 for all volumes.
func (h adminRoutes) readVacuum(ctx *fasthttp.RequestCtx) (threshold float64, id blob.VolumeID, err error) {
	threshold = h.Term.Cfg.GarbageThreshold
	if text := param(ctx, "garbageThreshold"); text != "" {
		threshold, err = strconv.ParseFloat(text, 64)
		if err != nil || !(threshold >= 0 && threshold <= 1) {
			return 0, 0, fmt.Errorf("%w garbageThreshold %.32q: give a share from 0 to 1", node.ErrMalformed, text)
		}
	}
	if text := param(ctx, "volumeId"); text != "" {
		if id, err = blob.ParseVolumeID(text); err != nil {
			return 0, 0, err
		}
		if _, ok := h.Term.VolumeOrColumn(id); !ok {
			return 0, 0, fmt.Errorf("volume %d %w", id, node.ErrNotFound)
		}
	}
	return threshold, id, nil
}
