package space

import "weed/internal/blob"

// Vacuums is the leader's latest choice of vacuums. It is never changed. With the zero value, only the threshold counts.
type Vacuums struct {
	// Late has the servers whose vacuums wait, because clients write to them.
	Late map[string]bool
	// Chosen has the volumes that are vacuumed now, whatever their share of garbage is.
	Chosen map[blob.VolumeID]bool
	// Retried has the chosen volumes whose vacuum has failed not long ago. Nobody should count on their space.
	Retried map[blob.VolumeID]bool
	// Freeing has the servers that are short of space for their writers, and that will get more from vacuums.
	Freeing map[string]bool
	// Held has the volumes whose vacuum would free nothing, because a disk keeps its removed files.
	Held map[blob.VolumeID]bool
}

// Due reports whether a volume is to be vacuumed now. share is its garbage.
func (v Vacuums) Due(id blob.VolumeID, primary string, share, threshold float64) bool {
	return share > 0 && !v.Held[id] && (v.Chosen[id] || share >= threshold && !v.Late[primary])
}
