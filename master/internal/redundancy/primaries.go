package redundancy

import (
	"maps"
	"sync"

	"weed/internal/blob"
	"weed/master/internal/plan"
	"weed/master/state"
)

// handovers gives a server that has returned its share of the primaries. The other members take over all its volumes while it is away.
// Without a handover it would lead none, and would forward every write.
type handovers struct {
	mu      sync.Mutex
	ordered map[blob.VolumeID]handover // until the record shows the outcome
}

type handover struct {
	to    state.ServerID
	epoch uint64 // in which it was ordered
}

// claim reports whether a member leads at least two writable volumes less than the primary, and then counts the volume as that member's.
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
			if primary == server && plan.TakesWrites(other) {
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
