package allocate

import (
	"slices"

	"weed/internal/blob"
	"weed/topology"
)

// maxPicks bounds how far a submit looks for another volume.
const maxPicks = 64

// Attempts lists the volumes and servers that did not take a blob.
type Attempts struct {
	Volumes []blob.VolumeID
	Full    []string // primaries of volumes that had a full disk
}

// penalty ranks a volume by the earlier attempts: 2 if it was tried, 1 if its primary has met a full disk, else 0.
func (a *Attempts) penalty(target *topology.Target) int {
	switch {
	case slices.Contains(a.Volumes, target.ID):
		return 2
	case slices.Contains(a.Full, target.Locations[0].URL):
		return 1
	}
	return 0
}

// penalty ranks a volume by the earlier attempts first, and then by its number of suspect members. Lower is better.
func (al *Controller) penalty(tried *Attempts, target *topology.Target) int {
	return tried.penalty(target)<<20 + al.suspects.among(target.Locations)
}

// Nearer returns a volume whose primary is beside the client, or else a volume with a copy in the client's data center, or else the
// picked volume. A wish that names a place gets what it names.
func (al *Controller) Nearer(w Wish, picked *topology.Target) *topology.Target {
	if !w.Pref.IsZero() {
		return picked
	}
	if w.Near.Name != "" {
		if near := w.Near.Pick(al.term.Tree, w.Key, picked); near != nil {
			return near
		}
	}
	if w.NearDataCenter != "" && !slices.ContainsFunc(picked.Locations, func(at *topology.Location) bool { return at.DataCenter == w.NearDataCenter }) {
		if near, err := al.term.Tree.Pick(w.Key, topology.Preference{DataCenter: w.NearDataCenter}); err == nil {
			return near
		}
	}
	return picked
}

// Best returns the picked volume, or a better volume: not tried yet, and on no server that is full or suspect. Picks go round robin, so
// repeated picks show the alternatives.
func (al *Controller) Best(w Wish, best *topology.Target, tried *Attempts) *topology.Target {
	for i := 0; i < maxPicks && al.penalty(tried, best) > 0; i++ {
		next, err := al.term.Tree.Pick(w.Key, w.Pref)
		if err != nil {
			break // all have turned read-only meanwhile
		}
		if al.penalty(tried, next) < al.penalty(tried, best) {
			best = next
		}
	}
	return best
}
