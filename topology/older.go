package topology

import (
	"cmp"
	"slices"

	"weed/internal/blob"
)

// An operator may start a server with files of a volume that were put aside some time ago. Other copies would tell it what it
// lacks. Where there is none, only the tree can notice: it knows how far the log went before.

// noteOlder finds out whether the only copy of a volume is an older one than was reported before. It looks at the first report of
// a server's life, as files are changed by hand while it is stopped. r is what was known of the copy in the life before.
func (v *volume) noteOlder(r *replica, now Extent) {
	if v.layout.key.Placement.Copies() > 1 || len(v.copies) > 1 || len(v.members) > 1 {
		v.older = false
		return
	}
	if before := r.extent(); before.Compare(v.last) > 0 {
		v.last = before
	}
	v.older = now.Compare(v.last) < 0
}

// noteLast remembers how far the log of a copy went that goes away. An older copy does not make a newer one forgotten.
func (v *volume) noteLast(r *replica) {
	if r.sizeBytes > 0 && !(v.older && r.extent().Compare(v.last) < 0) { // not one that was only assumed
		v.last = r.extent()
	}
}

// MakeDo takes the copy of a volume that is here for the right one, though it is older than one that was here before.
func (t *Tree) MakeDo(id blob.VolumeID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if v := t.volumes[id]; v != nil && v.older {
		v.older, v.last = false, Extent{}
		t.settleState(v)
	}
}

// Reached is how far the log of a volume with one copy has come in an epoch.
type Reached struct {
	ID     blob.VolumeID
	Epoch  uint64
	Extent Extent
}

// Reached returns that of all such volumes, in order of their ids, for the Recall of a later tree.
func (t *Tree) Reached() (all []Reached) {
	t.mu.RLock()
	for _, v := range t.volumes {
		if len(v.members) != 1 || v.layout.key.Placement.Copies() > 1 {
			continue
		}
		furthest := v.last
		if len(v.copies) == 1 && v.copies[0].extent().Compare(furthest) > 0 {
			furthest = v.copies[0].extent()
		}
		all = append(all, Reached{v.id, v.epoch, furthest})
	}
	t.mu.RUnlock()
	slices.SortFunc(all, func(a, b Reached) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// Recall takes over what an earlier tree knew. It comes after the volumes are bound, and before servers report.
func (t *Tree) Recall(all []Reached) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range all {
		if v := t.volumes[r.ID]; v != nil && v.epoch == r.Epoch { // else another copy has been made the volume since
			v.last = r.Extent
		}
	}
}
