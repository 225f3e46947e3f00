package reconcile

import (
	"slices"

	"weed/internal/blob"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

var notInherited = outage.Kind{Began: "could not record the volumes of a disk that has become a server"}

// Inherit puts a server in the place of the server that it was split from, in the volumes whose copies it has brought along. The server
// lists these copies in each heartbeat until that is done, so the leader remembers nothing.
//
// A copy that does not qualify is an orphan replica like any other: the group drops the former server, and takes the copy back.
func (rc *Controller) Inherit(hb *wire.Heartbeat) {
	if len(hb.Inherited) == 0 || hb.Leaving || rc.term.CatchingUp() {
		return
	}
	rc.settling.Lock()
	defer rc.settling.Unlock()
	former, heir := state.ServerID(hb.Former), state.ServerID(hb.URL)
	rename := func(s state.ServerID) state.ServerID {
		if s == former {
			return heir
		}
		return s
	}
	var changes []state.GroupChange
	for _, claim := range hb.Inherited {
		v, ok := rc.term.Machine.Volume(blob.VolumeID(claim.ID))
		if !ok || !rc.inherits(v, former, heir, claim.Epoch) {
			continue
		}
		change := state.GroupChange{ID: v.ID, Epoch: v.Epoch, Group: state.Group{Primary: rename(v.Primary)}}
		for _, member := range v.Members {
			change.Members = append(change.Members, rename(member))
		}
		changes = append(changes, change)
	}
	if len(changes) == 0 {
		return
	}
	_, err := term.ProposeBatch(rc.term, changes, state.Reconfigure) // after a conflict, the server learns the new epoch and claims again
	for _, c := range changes {
		rc.term.Records.Sync(c.ID)
	}
	if rc.term.Troubles.Note(&notInherited, heir, err, "server", rc.term.AddressOf(heir)); err == nil {
		rc.term.Log.Info("a disk has become a server, and keeps its volumes", "server", rc.term.AddressOf(heir), "before", hb.Former, "volumes", len(changes))
	}
}

// inherits reports whether a server's copy, which is complete in an epoch, is the copy of a member that has the former name.
func (rc *Controller) inherits(v *state.Volume, former, heir state.ServerID, epoch uint64) bool {
	if !node.Served(v) || !slices.Contains(v.Members, former) || slices.Contains(v.Members, heir) {
		return false
	}
	// The former server may be running with its own copy, because the directories were cloned before the split.
	if p := rc.term.Tree.Presence(v.ID, string(former)); p.Heard && p.Holds {
		return false
	}
	copies := plan.Fitting(v, rc.term.Tree.Strays(v.ID))
	i := slices.IndexFunc(copies, func(s topology.Stray) bool { return s.At.Name == string(heir) })
	switch {
	case i < 0:
		return false
	case epoch != 0:
		// Only in the epoch on record does the copy prove that it is this member. It is then complete in the next epoch too, so the
		// group can go on even if the other members have missed an epoch.
		return epoch == v.Epoch
	}
	return v.Copies() == 1 && len(v.Members) == 1 && topology.ExtentOf(&copies[i].Info).Compare(rc.term.Tree.LastExtent(v.ID)) >= 0
}
