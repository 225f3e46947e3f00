package heal

import (
	"errors"

	"weed/internal/erasure/stripe"
	"weed/replica"
	"weed/volume/internal/core"
)

// repairFragment is Repair for a column, which has no copy with the same offsets. The fragment is computed. If it is appended, the damaged
// record stays as garbage until a vacuum, and the result is core.ErrGarbage.
func (h *Healer) repairFragment(v *replica.Volume, offset int64) error {
	key, known := v.KeyAt(offset)
	if now, live := v.OffsetOf(key); !known || !live || now != offset {
		return core.ErrGarbage
	}
	switch err := h.Fragment(v, key); {
	case errors.Is(err, stripe.ErrGone):
		return core.ErrGarbage
	case errors.Is(err, stripe.ErrLost):
		return errors.Join(core.ErrNoIntactCopy, err)
	case err != nil:
		return err
	}
	h.node.Log.Warn("a damaged fragment was computed from the other columns", "volume", v.ID(), "offset", offset)
	if now, _ := v.OffsetOf(key); now == offset {
		return nil
	}
	h.scrub.NoteReplaced(v)
	return core.ErrGarbage
}
