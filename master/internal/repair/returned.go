package repair

import (
	"maps"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// returnWindow is how long after a disk's return its old copies are deleted. It covers a restart of the server, and a check of the file system.
const returnWindow = 24 * time.Hour

// returnedDisks deletes the old copies on a disk that was out of service, once their volumes have been rebuilt elsewhere.
//
// Other orphan replicas stay, because they may come from another cluster. A disk that this leader has seen broken has its server's own copies.
type returnedDisks struct {
	rp       *Controller
	brokenAt map[diskKey]time.Time // when each disk was last seen out of service; owned by sweep
}

type diskKey struct{ server, dir string }

// sweep runs once per heartbeat interval.
func (r *returnedDisks) sweep() {
	t, now := r.rp.term, r.rp.term.Now()
	t.Tree.WalkServers(func(s topology.ServerStatus) {
		for _, d := range s.Disks {
			if d.IsBroken() || d.Use == wire.DiskForgotten {
				r.brokenAt[diskKey{s.Name, d.Dir}] = now
			}
		}
	})
	maps.DeleteFunc(r.brokenAt, func(_ diskKey, at time.Time) bool { return now.Sub(at) > returnWindow })
	if len(r.brokenAt) == 0 || t.CatchingUp() {
		return
	}
	for _, s := range t.Tree.Strays(0) {
		v, known := t.Machine.Volume(blob.VolumeID(s.Info.ID))
		if known && node.Served(v) && r.hasReturned(&s) && r.isSuperseded(v, &s) && deleteOrphan(r.rp, v, state.ServerID(s.At.Name)) {
			t.Log.Info("deleted an old copy on a disk that is back: the volume was rebuilt meanwhile", "volume", uint32(v.ID), "server", s.At.URL)
		}
	}
}

func (r *returnedDisks) hasReturned(s *topology.Stray) bool {
	disks := r.rp.term.Tree.DisksOf(s.At.Name)
	if s.Silent || s.Info.Disk < 0 || s.Info.Disk >= len(disks) {
		return false
	}
	d := &disks[s.Info.Disk]
	_, was := r.brokenAt[diskKey{s.At.Name, d.Dir}]
	return was && !d.IsBroken()
}

// isSuperseded reports whether an orphan replica is a former member, and the volume has all its copies, in sync and without known damage.
func (r *returnedDisks) isSuperseded(v *state.Volume, s *topology.Stray) bool {
	rp := r.rp
	former := s.Info.WholeIn > 0 && s.Info.WholeIn < v.Epoch && !term.Newer(&s.Info, v) && len(term.Fitting(v, []topology.Stray{*s})) == 1 &&
		!slices.Contains(v.Members, state.ServerID(s.At.Name))
	whole := len(v.Members) >= v.Copies() && rp.notInSync(v, "") == "" && !rp.term.LostEnd(v) && len(rp.Changes.blocked(v, "damaged")) == 0
	// After volume.adopt of an older copy, the orphan replica may have blobs that the members lack.
	noLonger := topology.ExtentOf(&s.Info).Compare(rp.term.Tree.Presence(v.ID, string(v.Primary)).Extent) <= 0
	return former && whole && noLonger && v.Copies() > 1 && !rp.IsCopying(v.ID)
}

// deleteOrphan deletes a copy that is no member, unless the volume's members have changed. It reports whether the copy is gone.
func deleteOrphan(rp *Controller, seen *state.Volume, server state.ServerID) bool {
	defer rp.groups.Veto(seen.ID, server)()
	if v, ok := rp.term.Machine.Volume(seen.ID); !ok || v.Epoch != seen.Epoch {
		return false
	}
	if rp.term.DeleteCopy(string(server), seen.ID, seen.Collection) != nil {
		return false // the next heartbeat interval tries again
	}
	rp.term.Tree.Forget(seen.ID, string(server))
	return true
}
