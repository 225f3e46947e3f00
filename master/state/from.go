package state

import (
	"iter"

	"weed/internal/blob"
)

// VolumesFrom yields the volumes from an id on by id. What lies below costs nothing.
func (v *View) VolumesFrom(id blob.VolumeID) iter.Seq[*Volume] {
	return func(yield func(*Volume) bool) {
		for a, edge := range v.records.volumes.filledFrom(id, 24, true) {
			for b, edge := range a.filledFrom(id, 16, edge) {
				for leaf, edge := range b.filledFrom(id, 8, edge) {
					for volume := range leaf.filledFrom(id, 0, edge) {
						if !yield(volume) {
							return
						}
					}
				}
			}
		}
	}
}

// filledFrom yields what lies in the slots that are not empty, and whether the id lies there. Slots below that of the id are
// passed over if the page is at its edge: the id lies in it.
func (p *page[T]) filledFrom(id blob.VolumeID, shift uint, edge bool) iter.Seq2[*T, bool] {
	return func(yield func(*T, bool) bool) {
		if p == nil {
			return
		}
		first := 0
		if edge {
			first = int(uint8(id >> shift))
		}
		for i := first; i < pageSlots; i++ {
			if kid := p.slots[i].Load(); kid != nil && !yield(kid, edge && i == first) {
				return
			}
		}
	}
}
