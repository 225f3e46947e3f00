package repair

import (
	"slices"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// starvation looks after copies on full disks.
//
// A copy that finds no space for a write leaves its group, and can't catch up while its disk is full. If its volume waited for it, no
// vacuum would ever free that disk. So the members are compacted without it. The copy then lacks data below their compaction, and
// would have to be fetched as a whole anyway. It is deleted, which needs no space, and created again without the repair delay.
type starvation struct {
	rp      *Controller
	starved sync.Map // when each term.CopyKey was last found unable to catch up on its full disk
	overdue sync.Map // the ids of volumes whose starved copy was deleted
}

// isStarved reports whether an orphan replica is a former member on a full disk.
func (st *starvation) isStarved(v *state.Volume, s *topology.Stray) bool {
	disks := st.rp.term.Tree.DisksOf(s.At.Name)
	return s.Info.WholeIn > 0 && !term.Newer(&s.Info, v) && !slices.Contains(v.Members, state.ServerID(s.At.Name)) &&
		s.Info.Disk >= 0 && s.Info.Disk < len(disks) && disks[s.Info.Disk].ShortBytes > 0
}

// IsStarved reports whether a volume lacks a copy that can't catch up, because that copy's disk is full.
func (st *starvation) IsStarved(v *state.Volume) bool {
	return slices.ContainsFunc(st.rp.term.Tree.Strays(v.ID), func(s topology.Stray) bool { return st.leavesAlone(v.ID, s.At.Name) })
}

func (st *starvation) hasCopyOnFullDisk(id blob.VolumeID) bool {
	v, ok := st.rp.term.Machine.Volume(id)
	return ok && slices.ContainsFunc(st.rp.term.Tree.Strays(id), func(s topology.Stray) bool { return st.isStarved(v, &s) })
}

const (
	// starvedAfter is how long a copy on a full disk may make no progress. A primary does not compact while it brings a copy up to date.
	starvedAfter = 3 * time.Second
	// starvedPause is how long such a copy is then left alone, unless its disk has space again.
	starvedPause = time.Minute
)

func (st *starvation) leavesAlone(id blob.VolumeID, server string) bool {
	since, ok := st.starved.Load(term.CopyKey{Volume: id, Server: state.ServerID(server)})
	return ok && st.rp.term.Now().Sub(since.(time.Time)) < starvedPause
}

// settleStarved gives up the jobs of starved copies, and deletes the copies that a compaction has made useless. It returns the other copies.
func (st *starvation) settleStarved(v *state.Volume, copies []topology.Stray) []topology.Stray {
	return slices.DeleteFunc(copies, func(s topology.Stray) bool {
		key := term.CopyKey{Volume: v.ID, Server: state.ServerID(s.At.Name)}
		if !st.isStarved(v, &s) {
			st.starved.Delete(key)
			return false
		}
		job := st.rp.Copies.Of(v.ID)
		if job != nil && job.To == key.Server && job.Why == ForReturn && job.idleFor(st.rp.term.Now()) > starvedAfter {
			st.starved.Store(key, st.rp.term.Now())
			st.rp.Copies.cancel(job)
		}
		// Only a copy that the volume has tried to take back is known to be its own. Any other may come from another cluster.
		_, own := st.starved.Load(key)
		outdated := int64(s.Info.LogLength) < st.rp.term.Tree.Presence(v.ID, string(v.Primary)).Extent.Floor
		if own && outdated && job == nil && st.rp.notInSync(v, "") == "" && len(st.rp.Changes.blocked(v, wire.ReadOnlyAnyDamage)) == 0 {
			st.deleteStarved(v, key)
			return true
		}
		return st.leavesAlone(v.ID, s.At.Name)
	})
}

func (st *starvation) deleteStarved(seen *state.Volume, at term.CopyKey) {
	if st.rp.Orphans.mayReplace(seen, at.Server) != nil || !deleteOrphan(st.rp, seen, at.Server) {
		return
	}
	st.starved.Delete(at)
	st.rp.Copies.mu.Lock()
	delete(st.rp.Copies.avoid, at)
	st.rp.Copies.mu.Unlock()
	if len(seen.Members) < seen.Copies() {
		st.overdue.Store(at.Volume, struct{}{})
	}
	st.rp.term.Log.Info("deleted an outdated copy on a full disk", "volume", uint32(at.Volume), "server", st.rp.term.AddressOf(at.Server))
	async.Kick(st.rp.Copies.Due)
}

// isOverdue reports whether a volume is repaired without the delay.
func (st *starvation) isOverdue(id blob.VolumeID) bool {
	_, is := st.overdue.Load(id)
	return is
}

// forgetRepaired ends that for the volumes that have their copies.
func (st *starvation) forgetRepaired() {
	for id := range st.overdue.Range {
		if _, lacking := st.rp.term.Records.LackingSince(id.(blob.VolumeID)); !lacking {
			st.overdue.Delete(id)
		}
	}
}
