package httpapi

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/internal/node"
)

// serveLeftoverGiveUp answers wire.PathLeftoverGiveUp.
func (h adminRoutes) serveLeftoverGiveUp(ctx *fasthttp.RequestCtx) {
	id, err := blob.ParseVolumeID(param(ctx, "volumeId"))
	set, setErr := strconv.ParseUint(cmp.Or(param(ctx, "set"), "0"), 10, 64)
	l := wire.Leftover{Volume: uint32(id), Set: set, Server: param(ctx, "server")}
	if err != nil || setErr != nil || (l.Set == 0) == (l.Server == "") {
		err = fmt.Errorf("%w leftover: give its volumeId, and either its set or its server", node.ErrMalformed)
	} else {
		err = h.Redundancy.GiveUpLeftover(l)
	}
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
}
