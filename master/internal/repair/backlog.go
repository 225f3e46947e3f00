package repair

import (
	"slices"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/master/internal/async"
	"weed/master/state"
	"weed/topology"
)

// backlog reports the work on some volumes. whyStuck is asked about those without a replication job, and may return "".
func (rp *Controller) backlog(ids []blob.VolumeID, whyStuck func(blob.VolumeID) string) client.Backlog {
	b := client.Backlog{Left: len(ids), Copying: []client.Copying{}, Stuck: []client.StuckVolume{}}
	for _, id := range ids {
		if c := rp.Copies.Of(id); c != nil {
			p := c.Progress()
			b.Copying = append(b.Copying, client.Copying{VolumeID: uint32(id), From: p.From, To: p.To, Doing: p.Doing, Bytes: p.Bytes, Of: p.Of})
		} else if len(b.Stuck) < maxStuck {
			if reason := whyStuck(id); reason != "" {
				b.Stuck = append(b.Stuck, client.StuckVolume{VolumeID: uint32(id), Reason: reason})
			}
		}
	}
	return b
}

// Backlog reports the changing volumes that are selected.
func (ch *Changes) Backlog(selects func(*state.Volume) bool) client.Backlog {
	ids := slices.DeleteFunc(ch.term.Records.Changing(), func(id blob.VolumeID) bool {
		v, ok := ch.term.Machine.Volume(id)
		return !ok || !selects(v)
	})
	stuck := ch.stuck.Load()
	return ch.rp.backlog(ids, func(id blob.VolumeID) string {
		if stuck == nil || (*stuck)[id] == nil {
			return ""
		}
		return (*stuck)[id].Error()
	})
}

// repairsDue returns the time since which a copy has to be missing to be repaired now.
func (rp *Controller) repairsDue() time.Time {
	due := rp.term.Now().Add(-rp.term.Cfg.RepairDelay)
	if hurry := rp.hurry.Load(); hurry != nil && hurry.After(due) {
		return *hurry
	}
	return due
}

// RepairAll ends the repair delay of all copies that are missing now. The repairs still share the allowance. It reports the
// volumes that lack a copy, or have none in sync; reasonOf says why a volume can't be read.
func (rp *Controller) RepairAll(reasonOf func(*state.Volume) string) client.Backlog {
	rp.term.AwaitServers()
	now := rp.term.Now()
	rp.hurry.Store(&now)
	async.Kick(rp.Copies.Due)
	var ids []blob.VolumeID
	for _, one := range rp.term.Tree.Troubled() {
		// This includes volumes with a member that has lost its disk, and is about to be left out.
		if one.Trouble == topology.Incomplete || rp.term.Tree.Unreadable(one.ID) {
			ids = append(ids, one.ID)
		}
	}
	return rp.backlog(ids, func(id blob.VolumeID) string {
		if v, ok := rp.term.Machine.Volume(id); ok && rp.term.Tree.TroubleOf(id) == topology.Away {
			return reasonOf(v)
		}
		return withRemedy(rp.Copies.refusalOf(id))
	})
}
