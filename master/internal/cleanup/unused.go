package cleanup

import (
	"errors"
	"fmt"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
)

// ErrKept is returned by DeleteUnused if the volume has not changed, and still accepts writes.
var ErrKept = errors.New("the volume is not known to be unused")

// DeleteUnused deletes a volume that was never written to. Reports may be outdated, so the primary decides: it checks its log, and
// refuses all writes from then on. The volume is deleted only in the epoch of that primary, so no acknowledged write is lost.
func (cl *Controller) DeleteUnused(id blob.VolumeID) error {
	v, ok := cl.term.Machine.Volume(id)
	if !ok || !node.Served(v) {
		return ErrKept
	}
	order := wire.ExpireVolume{ID: uint32(id), Collection: v.Collection, ModifiedAtSecond: wire.NeverWritten}
	if err := cl.term.Order(string(v.Primary), wire.PathVolumeExpire, order, nil); err != nil {
		if refused, ok := errors.AsType[*client.StatusError](err); ok && refused.Status == fasthttp.StatusConflict {
			return ErrKept
		}
		return fmt.Errorf("close volume %d for writes: %w", id, err)
	}
	defer cl.Claims.exclude(id)()
	err := cl.term.Records.SetState(v, state.Deleting)
	// The primary's next report changes the state to read-only, and may arrive first.
	if now, ok := cl.term.Machine.Volume(id); err != nil && ok && now.Epoch == v.Epoch && now.State != v.State {
		err = cl.term.Records.SetState(now, state.Deleting)
	}
	if err != nil {
		return err
	}
	cl.term.Log.Info("deleting an unused volume, because its slot is needed", "volume", uint32(id), "collection", v.Collection,
		"replication", v.Placement.String(), "ttl", v.TTL.String())
	return cl.DeleteVolume(id)
}
