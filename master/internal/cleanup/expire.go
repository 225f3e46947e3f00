package cleanup

import (
	"errors"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

var notExpired = outage.Kind{Began: "could not delete an expired volume"}

// expireVolumes deletes the volumes with a ttl in which every blob has expired. Volumes that are close to expiry get no new blobs.
func (cl *Controller) expireVolumes() {
	over := cl.term.Tree.Age(cl.term.Clocks.Cutoff(cl.term.Now()))
	if cl.term.Warming() { // a copy with later writes may not have been reported yet
		return
	}
	if cl.term.Restore.IsUnfinished() { // a restore ends only when it finds all its volumes
		return
	}
	async.Each(cl.term.Clock, len(over), func(i int) {
		cl.term.Troubles.Note(&notExpired, over[i].ID, cl.expireVolume(over[i]), "volume", uint32(over[i].ID))
	})
}

// expireVolume first tells the primary to refuse writes, and then deletes the volume. The primary agrees only if the volume has expired by
// its own trusted time too, and has had no write since its report. So no acknowledged blob is deleted before it expires. If the primary has changed
// meanwhile, the record has a later epoch, and the volume stays.
func (cl *Controller) expireVolume(aged topology.Aged) error {
	v, ok := cl.term.Machine.Volume(aged.ID)
	if !ok || !node.Served(v) || v.TTL.IsZero() || string(v.Primary) != aged.Primary {
		return nil
	}
	order := wire.ExpireVolume{ID: uint32(v.ID), Collection: v.Collection, ModifiedAtSecond: aged.ModifiedAt}
	if err := cl.term.Order(aged.Primary, wire.PathVolumeExpire, order, nil); err != nil {
		var refused *client.StatusError
		if errors.As(err, &refused) && refused.Status == fasthttp.StatusConflict {
			return nil // the volume has not expired after all
		}
		return err
	}
	if err := cl.term.Records.SetState(v, state.Deleting); err != nil {
		return err
	}
	cl.term.Log.Info("an expired volume is deleted", "volume", uint32(v.ID), "collection", v.Collection, "ttl", v.TTL.String())
	return cl.DeleteVolume(v.ID)
}
