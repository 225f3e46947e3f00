package cleanup

import (
	"errors"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/outage"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

var notExpired = outage.Kind{Began: "could not delete a volume whose time is over"}

// expireVolumes deletes the volumes of a ttl in which every blob has expired, and takes those that are near that out of
// the ones that blobs are assigned to.
func (cl *Controller) expireVolumes() {
	over := cl.term.Tree.Age(cl.term.Now())
	if cl.term.Warming() { // copies that were written to later may not have been reported yet
		return
	}
	async.Each(len(over), func(i int) {
		cl.term.Troubles.Note(&notExpired, over[i].ID, cl.expireVolume(over[i]), "volume", uint32(over[i].ID))
	})
}

// expireVolume has the primary take nothing more, provided that the volume is over by its clock, too, and was not written
// to since it has reported: so nothing that was acknowledged and has not expired goes with it. Then the volume is
// deleted as any other is. If another server has come to lead it meanwhile, its record is of a later epoch, and stays.
func (cl *Controller) expireVolume(aged topology.Aged) error {
	v, ok := cl.term.Machine.Volume(aged.ID)
	if !ok || !node.Served(v) || v.TTL.IsZero() || string(v.Primary) != aged.Primary {
		return nil
	}
	order := wire.ExpireVolume{ID: uint32(v.ID), Collection: v.Collection, ModifiedAtSecond: aged.ModifiedAt}
	if err := cl.term.Order(aged.Primary, wire.PathVolumeExpire, order, nil); err != nil {
		var refused *client.StatusError
		if errors.As(err, &refused) && refused.Status == fasthttp.StatusConflict {
			return nil // it is not over after all
		}
		return err
	}
	if err := cl.term.Records.SetState(v, state.Deleting); err != nil {
		return err
	}
	cl.term.Log.Info("the time of a volume is over: it is deleted", "volume", uint32(v.ID), "collection", v.Collection, "ttl", v.TTL.String())
	return cl.DeleteVolume(v.ID)
}
