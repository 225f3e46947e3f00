package allocate

import (
	"slices"

	"weed/internal/blob"
	"weed/topology"
)

// maxPicks bounds how far a submit looks for another volume.
const maxPicks = 64

// Attempts are what did not take a blob.
type Attempts struct {
	Volumes []blob.VolumeID
	Full    []string // primaries of volumes for which there was no free space on a disk
}

// regret says how little sense it makes to try a volume: 0 for none of those, 1 where there is a full disk, 2 for
// one that has been tried.
func (a *Attempts) regret(target *topology.Target) int {
	switch {
	case slices.Contains(a.Volumes, target.ID):
		return 2
	case slices.Contains(a.Full, target.Locations[0].URL):
		return 1
	}
	return 0
}

// regret is that of the attempts, and of equals the less the fewer members of the volume are suspect.
func (al *Controller) regret(tried *Attempts, target *topology.Target) int {
	return tried.regret(target)<<20 + al.suspects.among(target.Locations)
}

// Best returns the volume that was picked, or a better one: not tried yet, and on no server that is full or suspect. Picks
// go round robin, so several picks show what there is.
func (al *Controller) Best(w Wish, best *topology.Target, tried *Attempts) *topology.Target {
	for i := 0; i < maxPicks && al.regret(tried, best) > 0; i++ {
		next, err := al.term.Tree.Pick(w.Key, w.Pref)
		if err != nil {
			break // all have turned read-only meanwhile
		}
		if al.regret(tried, next) < al.regret(tried, best) {
			best = next
		}
	}
	return best
}
