package repair

import (
	"maps"
	"sync"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/state"
)

// handovers gives a server that has returned its share of the primaries. The other members take over all its volumes while it is away.
// Without a handover it would lead none, and would forward every write.
type handovers struct {
	rp *Controller

	mu      sync.Mutex
	ordered map[blob.VolumeID]handover // until the record shows the outcome
}

type handover struct {
	to    state.ServerID
	epoch uint64 // in which it was ordered
}

// takesWrites reports whether it matters which member leads a volume.
func takesWrites(v *state.Volume) bool { return v.State == state.Writable && !v.Coding().Sealed }

// claim reports whether a member leads at least two such volumes less than the primary, and then counts the volume as that member's.
func (h *handovers) claim(view *state.View, v *state.Volume, to state.ServerID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.ordered, func(id blob.VolumeID, one handover) bool {
		now, ok := view.Volume(id)
		return !ok || now.Epoch > one.epoch
	})
	leads := func(server state.ServerID) (n int) {
		for other := range view.VolumesOn(server) {
			primary := other.Primary
			if one, ok := h.ordered[other.ID]; ok {
				primary = one.to
			}
			if primary == server && takesWrites(other) {
				n++
			}
		}
		return n
	}
	if leads(v.Primary)-leads(to) < 2 {
		return false
	}
	h.ordered[v.ID] = handover{to, v.Epoch}
	return true
}

// share is the last step of a job that has taken a copy back. over is false while the new member is not in sync.
func (h *handovers) share(c *Job, v *state.Volume) (over bool) {
	rp := h.rp
	if c.Why != ForReturn || !takesWrites(v) || v.Primary == c.To || !rp.term.Tree.Serves(string(c.To)) {
		return true
	}
	if waits := rp.notInSync(v, ""); waits != "" {
		c.does("%s: %s is not in sync yet", c.Why, waits)
		return c.idleFor(rp.term.Now()) > rp.term.Cfg.Pulse // the volume has its copy, which is what the job is for
	}
	if h.claim(rp.term.Machine.View(), v, c.To) {
		// After a failure the primary stays, which costs only some forwarding.
		_ = rp.term.Order(string(v.Primary), wire.PathVolumeCopies, wire.ChangeCopies{ID: uint32(v.ID), Lead: string(c.To)}, nil)
	}
	return true
}
