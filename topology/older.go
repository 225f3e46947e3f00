package topology

import (
	"cmp"
	"slices"

	"weed/internal/blob"
)

// A server may start with older files of a volume: an operator has put them back, or its disk has returned as a snapshot. Other copies
// send what is missing. While there is no other copy, only the tree can notice, because it knows how far the log went before.

// epochLength is the length of a log in an epoch.
type epochLength struct{ epoch, length uint64 }

// replicated reports whether a volume has, or is to have, several copies.
func (v *volume) replicated() bool {
	return v.layout.key.Placement.Copies() > 1 || len(v.copies) > 1 || len(v.members) > 1
}

// noteLength takes in the length that a copy has just reported. It needs the tree's lock.
func (t *Tree) noteLength(r *replica) {
	v, length := r.volume, r.extent().Length
	switch {
	case !v.replicated():
		v.committed = epochLength{} // noteOlder and last take over
	case v.epoch == 0 || !r.inSync || r.epoch != v.epoch: // the end of such a log may never have been committed
		return
	case length >= v.committed.length, len(v.members) > 1 && v.epoch > v.committed.epoch:
		// If the log is shorter in a later epoch, the members have compared their logs, and none had more.
		v.committed, v.older = epochLength{v.epoch, length}, false
	default: // among several members, this report is only a little older than the report of another member
		v.older = len(v.members) == 1
		return
	}
	t.advanced[v.id] = struct{}{}
}

// CommittedLength returns the length that the log of a volume with several copies is known to have had. It is 0 if none is known.
func (t *Tree) CommittedLength(id blob.VolumeID) uint64 {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if v := t.volumes[id]; v != nil {
		return v.committed.length
	}
	return 0
}

// short reports whether a copy is not in sync, and lacks a part of the log that was committed.
func (r *replica) short() bool { return !r.counts() && r.extent().Length < r.volume.committed.length }

// noteOlder finds out whether the only copy of a volume is an older one than was reported before. It looks at the first report of
// a server's life, as files are changed by hand while it is stopped. r is what was known of the copy in the life before.
func (v *volume) noteOlder(r *replica, now Extent) {
	if v.replicated() {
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
	if v := t.volumes[id]; v != nil && (v.older || slices.ContainsFunc(v.copies, (*replica).short)) {
		v.older, v.last, v.committed = false, Extent{}, epochLength{epoch: v.epoch}
		t.advanced[id] = struct{}{}
		t.settleState(v)
	}
}

// Reached is how far the log of a volume has come in an epoch.
type Reached struct {
	ID     blob.VolumeID
	Epoch  uint64
	Extent Extent
	// Column says that the log was a column. The volume that replaces a column has its id, and a new log without its garbage.
	Column bool
}

// appendReached appends how far the volume has come, if that is known.
func (v *volume) appendReached(all []Reached) []Reached {
	switch {
	case v.replicated() && v.committed.epoch > 0:
		return append(all, Reached{ID: v.id, Epoch: v.committed.epoch, Extent: Extent{Length: v.committed.length}})
	case v.replicated() || len(v.members) != 1:
		return all
	}
	furthest := v.last
	if len(v.copies) == 1 && v.copies[0].extent().Compare(furthest) > 0 {
		furthest = v.copies[0].extent()
	}
	return append(all, Reached{ID: v.id, Epoch: v.epoch, Extent: furthest})
}

// Reached returns that of all volumes, in order of their ids, for the Recall of a later tree.
func (t *Tree) Reached() (all []Reached) {
	t.mu.RLock()
	for _, v := range t.volumes {
		all = v.appendReached(all)
	}
	for id, h := range t.histories {
		all = append(all, h.reached(id))
	}
	t.mu.RUnlock()
	slices.SortFunc(all, func(a, b Reached) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// TakeChangedLengths is Tree.Reached for the volumes with news since the last call, in any order.
func (t *Tree) TakeChangedLengths() (changed []Reached) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id := range t.advanced {
		if v := t.volumes[id]; v != nil {
			changed = v.appendReached(changed)
		} else if h := t.histories[id]; h != nil {
			changed = append(changed, h.reached(id))
		}
	}
	t.advanced = map[blob.VolumeID]struct{}{}
	return changed
}

// Recall takes over what an earlier tree knew, unless this tree knows better. It comes after the volumes are bound.
func (t *Tree) Recall(all []Reached) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range all {
		v := t.volumes[r.ID]
		switch {
		case v == nil:
			t.recallColumn(r)
			continue
		case r.Column:
			continue
		case v.replicated() && cmp.Or(cmp.Compare(r.Epoch, v.committed.epoch), cmp.Compare(r.Extent.Length, v.committed.length)) > 0:
			v.committed = epochLength{r.Epoch, r.Extent.Length}
		case !v.replicated() && v.epoch == r.Epoch && r.Extent.Compare(v.last) > 0: // in a later epoch, another copy has become the volume
			v.last = r.Extent
		default:
			continue
		}
		t.advanced[v.id] = struct{}{}
		if len(v.members) == 1 && len(v.copies) == 1 && v.copies[0].node.heard && v.copies[0].counts() {
			only := v.copies[0].extent()
			v.older = only.Length < v.committed.length || !v.replicated() && only.Compare(v.last) < 0
			t.settleState(v)
		}
	}
}
