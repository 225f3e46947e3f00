package httpapi

import (
	"fmt"
	"strconv"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/master/internal/node"
	"weed/master/state"
)

// serveSurvive answers wire.PathSurvive.
func (h statusRoutes) serveSurvive(ctx *fasthttp.RequestCtx) {
	httpx.JSON(ctx, fasthttp.StatusOK, new(h.Survive.Status()))
}

// serveSurviveSet answers wire.PathSurviveSet.
func (h adminRoutes) serveSurviveSet(ctx *fasthttp.RequestCtx) {
	losses, err := strconv.Atoi(param(ctx, "losses"))
	dry := param(ctx, "dry")
	if err != nil || losses < 1 || losses > state.MaxLosses || dry != "" && dry != "true" && dry != "false" {
		h.api.fail(ctx, fmt.Errorf("%w request: losses is 1 or %d, and dry is true or false", node.ErrMalformed, state.MaxLosses))
		return
	}
	plan, err := h.Survive.Set(losses, dry == "true")
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &plan)
}

// maxWeaker bounds wire.Overview.Weaker.
const maxWeaker = 10

// survivesLess reports whether a volume survives fewer losses than the cluster should, and will stay so.
func survivesLess(v *state.Volume, losses int) bool {
	return v.Asked().Copies()-1 < losses && v.Coding().Code.Scheme.Parity < losses
}
