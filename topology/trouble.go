package topology

import (
	"cmp"
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
)

// Trouble is what keeps a volume from being served as it should. One that is just full has none.
type Trouble uint8

// The kinds, the worst first. Nothing of a volume can be read in the first two.
const (
	Healthy    Trouble = iota
	Away               // none of its copies is here
	Unsynced           // none of its copies is known to have everything
	Incomplete         // a copy is missing, or not in sync: it takes no new blobs
	Older              // its only copy, or its last member, is older than a copy that was here before
	Blocked            // a copy takes no blobs, for a reason that its server gives
)

// Troubles names the kinds for reports.
var Troubles = map[Trouble]string{Away: "away", Unsynced: "unsynced", Incomplete: "incomplete", Older: "older", Blocked: "blocked"}

func (r *replica) causes() wire.ReadOnlyCauses { return r.readOnlyCauses.OrWords(r.readOnlyReason) }

// isBlocked reports whether a copy takes no blobs, for a reason that is not part of a volume's life.
func (r *replica) isBlocked() bool { return r.readOnly && !r.causes().IsHarmless() }

func (v *volume) findTrouble() Trouble {
	current, blocked := 0, false
	for _, r := range v.copies {
		if r.counts() {
			current++
		}
		blocked = blocked || r.isBlocked()
	}
	switch {
	case !v.open:
		return Healthy
	case len(v.copies) == 0:
		return Away
	case current == 0:
		return Unsynced
	case v.older:
		return Older
	case current < max(len(v.members), v.layout.key.Placement.Copies()):
		return Incomplete
	case blocked:
		return Blocked
	}
	return Healthy
}

// noteTrouble keeps t.troubled in line with a volume.
func (t *Tree) noteTrouble(v *volume, now Trouble) {
	before := t.troubled[v.id]
	if before == now {
		return
	}
	if before.unreadable() != now.unreadable() {
		if now.unreadable() {
			t.unreadable.Add(1)
		} else {
			t.unreadable.Add(-1)
		}
	}
	if now == Healthy {
		delete(t.troubled, v.id)
	} else {
		t.troubled[v.id] = now
	}
}

func (x Trouble) unreadable() bool { return x == Away || x == Unsynced }

// Troubled is a volume with a trouble.
type Troubled struct {
	ID      blob.VolumeID
	Trouble Trouble
}

// Troubled returns the volumes that are not served as they should, in order.
func (t *Tree) Troubled() []Troubled {
	t.mu.RLock()
	all := make([]Troubled, 0, len(t.troubled))
	for id, trouble := range t.troubled {
		all = append(all, Troubled{id, trouble})
	}
	t.mu.RUnlock()
	slices.SortFunc(all, func(a, b Troubled) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// CountTroubles returns how many volumes have each kind of trouble.
func (t *Tree) CountTroubles() map[Trouble]int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	counts := map[Trouble]int{}
	for trouble := range maps.Values(t.troubled) {
		counts[trouble]++
	}
	return counts
}

// Blocks calls f for each copy of a volume that takes no blobs, with where it is and the reason that its server gives.
func (t *Tree) Blocks(id blob.VolumeID, f func(at *Location, reason string)) {
	t.BlockedCopies(id, func(at *Location, _ wire.ReadOnlyCauses, reason string) { f(at, reason) })
}

// BlockedCopies is Blocks with the causes, on which decisions depend. The reason is only for people.
func (t *Tree) BlockedCopies(id blob.VolumeID, f func(at *Location, causes wire.ReadOnlyCauses, reason string)) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if v := t.volumes[id]; v != nil {
		for _, r := range v.copies {
			if r.isBlocked() {
				f(r.node.at, r.causes(), r.readOnlyReason)
			}
		}
	}
}

// TroubleOf returns what is the matter with a volume.
func (t *Tree) TroubleOf(id blob.VolumeID) Trouble {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.troubled[id]
}

// AllReadable reports whether something can be read of each volume. It takes no lock.
func (t *Tree) AllReadable() bool { return t.unreadable.Load() == 0 }

// Unreadable reports whether nothing of a volume can be read.
func (t *Tree) Unreadable(id blob.VolumeID) bool {
	return !t.AllReadable() && t.TroubleOf(id).unreadable()
}
