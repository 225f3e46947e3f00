package httpapi

import (
	"context"
	"fmt"
	"time"

	"weed/filer/internal/tree"
	"weed/internal/blob"
	"weed/internal/wire"
)

// lockedKeepAlive is the time between two empty lines during a long search.
const lockedKeepAlive = 5 * time.Second

// serveLockedIn answers GET wire.PathLockedIn.
func (a adminRoutes) serveLockedIn(r *call) {
	volume, err := blob.ParseVolumeID(r.query.Get("volumeId"))
	if err != nil {
		a.fail(r, fmt.Errorf("%w volumeId: %v", tree.ErrParameter, err))
		return
	}
	if err := a.rights.requireAdminIfBuckets(r); err != nil { // the response names buckets, and the search reads them all
		a.fail(r, err)
		return
	}
	marks, err := a.Chunks.Marks(r.ctx)
	if err != nil {
		a.fail(r, err)
		return
	}
	a.answerLines(r, func(ctx context.Context, emit emitter) {
		result := make(chan wire.LockedIn)
		go func() {
			if names, err := a.Checker.LockedIn(ctx, volume); err != nil {
				result <- wire.LockedIn{Failure: err.Error()}
			} else {
				result <- wire.LockedIn{Done: true, Store: marks.Namespace, Buckets: names}
			}
		}()
		for {
			select {
			case last := <-result:
				emit(last, true)
				return
			case <-time.After(lockedKeepAlive):
				emit(wire.LockedIn{}, true)
			}
		}
	})
}
