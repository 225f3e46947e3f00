package topology

import "weed/internal/blob"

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
