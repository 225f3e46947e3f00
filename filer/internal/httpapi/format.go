package httpapi

import (
	"errors"
	"net/http"

	"weed/internal/meta/format"
	"weed/internal/wire"
)

// serveFormat answers wire.PathFormat.
func (a adminRoutes) serveFormat(r *call) {
	now, _, err := format.Read(r.ctx, a.Store)
	state := wire.StoreFormat{Format: uint32(now), Latest: uint32(format.Latest)}
	switch {
	case err != nil || now >= format.Latest:
	case r.method == http.MethodPost:
		if err = format.Raise(r.ctx, a.Store, a.can.Census); err == nil {
			state.Format = state.Latest
			a.Log.Warn("the format of the metadata store is raised: weed "+format.Latest.LocksOut()+" can no longer use it", "format", state.Format)
		}
	default:
		if err = format.Check(r.ctx, a.can.Census, format.Latest); errors.Is(err, format.ErrInUse) || errors.Is(err, format.ErrFrozen) {
			if errors.Is(err, format.ErrFrozen) {
				state.ObstacleKind = wire.RefusedFrozen
			}
			state.Obstacle, err = err.Error(), nil
		}
	}
	answerOrFail(a.Server, r, &state, err)
}
