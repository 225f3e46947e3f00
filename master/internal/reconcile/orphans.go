package reconcile

import (
	"errors"
	"log/slog"
	"slices"
	"sync"

	"weed/internal/blob"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// Adopt records the single-copy volumes that a server reports and that have no record. Their files come from elsewhere, or from before the
// masters lost their data. Replicated volumes and volumes that were ever moved wait as orphan replicas, because other servers may hold them
// too: see firstRecord.
func (rc *Controller) Adopt(hb *wire.Heartbeat) error {
	var found []state.Volume
	var view *state.View
	for i := range hb.Volumes {
		info := &hb.Volumes[i]
		id := blob.VolumeID(info.ID)
		if _, known := rc.term.VolumeOrColumn(id); known || info.Column.Set != 0 || id > state.MaxAdopted {
			continue
		}
		if view == nil {
			view = rc.term.Machine.View()
		}
		layout, ok := plan.RecordLayout(info)
		moved := info.WholeIn > 0 || info.CopyEpoch > 0 && !info.InSync // it has a group
		if !ok || layout.Copies() > 1 || moved || view.Removed(id) {
			continue
		}
		found = append(found, rc.adoption(info, layout, hb.URL))
	}
	return rc.takeIn(found)
}

// adoption returns a first record for a volume, with the copy on this server as its only member. The epoch is higher than the copy's epoch,
// which may have had other members.
func (rc *Controller) adoption(info *wire.VolumeInfo, layout state.Layout, server string) state.Volume {
	id := state.ServerID(server)
	return state.Volume{ID: blob.VolumeID(info.ID), Layout: layout, State: rc.stateOf(info), Epoch: info.CopyEpoch + 1,
		Group: state.Group{Primary: id, Members: []state.ServerID{id}}}
}

var (
	notAdopted  = outage.Kind{Began: "a volume can't be registered", Level: slog.LevelError}
	notTakenIn  = outage.Kind{Began: "could not register volumes that no master knows"}
	notFollowed = outage.Kind{Began: "could not make servers members of the volumes that they hold"}
	notMember   = outage.Kind{Began: "could not make a server member of a volume that it holds"}
)

// takeIn records volumes that had no record.
func (rc *Controller) takeIn(found []state.Volume) error {
	if len(found) == 0 {
		return nil
	}
	outcomes, err := term.ProposeBatch(rc.term, found, state.AdoptVolumes)
	if err != nil {
		return err
	}
	adopted := 0
	for i, o := range outcomes {
		switch {
		case o.Err == nil:
			adopted++
		case !errors.Is(o.Err, state.ErrConflict): // another server's heartbeat was faster
			rc.term.Troubles.Note(&notAdopted, found[i].ID, o.Err, "server", rc.term.AddressOf(found[i].Primary), "volume", uint32(found[i].ID))
		}
		rc.term.Records.Sync(found[i].ID)
	}
	if adopted > 0 {
		rc.term.Log.Info("registered volumes that no master knew", "volumes", adopted)
	}
	return nil
}

// stateOf returns the state of a volume all of whose copies are like this one.
func (rc *Controller) stateOf(info *wire.VolumeInfo) state.VolumeState {
	if info.ReadOnly || info.SizeBytes >= rc.term.Cfg.VolumeSizeLimitBytes {
		return state.ReadOnly
	}
	return state.Writable
}

// NoteStates records for each reported volume whether its members take blobs. So the next leader knows that before the members report to it.
func (rc *Controller) NoteStates(hb *wire.Heartbeat) error {
	if len(hb.Volumes) == 0 {
		return nil
	}
	rc.noting.Lock() // reports of other servers wait for this proposal
	defer rc.noting.Unlock()
	var changes []state.StateChange
	for i := range hb.Volumes {
		v, ok := rc.term.Machine.Volume(blob.VolumeID(hb.Volumes[i].ID))
		if !ok || !node.Served(v) || !slices.Contains(v.Members, state.ServerID(hb.URL)) {
			continue
		}
		to := rc.stateOf(&hb.Volumes[i])
		if to == v.State || to == state.Writable && (v.Coding().Sealed || rc.term.Tree.Blocked(v.ID)) {
			continue
		}
		changes = append(changes, state.StateChange{ID: v.ID, Epoch: v.Epoch, From: v.State, To: to})
	}
	if len(changes) == 0 {
		return nil
	}
	_, err := term.ProposeBatch(rc.term, changes, state.SetStates) // after a conflict, the change that came first stays
	for _, c := range changes {
		rc.term.Records.Sync(c.ID)
	}
	return err
}

// SettleStrays decides on the orphan replicas of some volumes, or of all volumes if no id is given.
func (rc *Controller) SettleStrays(ids ...blob.VolumeID) {
	if rc.term.CatchingUp() {
		return
	}
	rc.settling.Lock()
	defer rc.settling.Unlock()
	var orphans []topology.Stray
	if len(ids) == 0 {
		orphans = rc.term.Tree.Strays(0)
		rc.unknown.sweep(func(id blob.VolumeID) bool { return len(rc.term.Tree.Strays(id)) == 0 })
	}
	for _, id := range ids {
		orphans = append(orphans, rc.term.Tree.Strays(id)...)
	}
	missing := sync.OnceValue(rc.recovery.WhoIsMissing)
	var changes []state.GroupChange
	var found []state.Volume
	var lost []state.PlacementStep
	for len(orphans) > 0 {
		id := blob.VolumeID(orphans[0].Info.ID)
		n := 1
		for n < len(orphans) && blob.VolumeID(orphans[n].Info.ID) == id {
			n++
		}
		v, known := rc.term.Machine.Volume(id)
		if known && node.Served(v) {
			if step, ok := rc.lostChange(v, orphans[:n]); ok {
				lost = append(lost, step)
			}
		}
		switch {
		case known && node.Served(v) && rc.term.Deserted(v):
			if s, ok := rc.successor(v, orphans[:n]); ok {
				changes = append(changes, term.SoleMember(v, s.At.Name))
			}
		case known: // the planner takes them back, or deletes them
		case rc.term.Machine.View().Removed(id):
			rc.cleanup.DeleteLeftovers(id, orphans[:n])
		default:
			if v, ok := rc.firstRecord(orphans[:n], missing()); ok {
				found = append(found, v)
			}
		}
		orphans = orphans[n:]
	}
	rc.term.Troubles.Note(&notTakenIn, nil, rc.takeIn(found), "volumes", len(found))
	rc.succeed(changes)
	rc.term.Troubles.Note(&notResumed, nil, rc.term.ChangePlacements(lost), "volumes", len(lost))
}

// succeed gives deserted volumes to servers that hold them.
func (rc *Controller) succeed(changes []state.GroupChange) {
	if len(changes) == 0 {
		return
	}
	outcomes, err := term.ProposeBatch(rc.term, changes, state.Reconfigure)
	rc.term.Troubles.Note(&notFollowed, nil, err, "volumes", len(changes))
	for _, c := range changes {
		rc.term.Records.Sync(c.ID)
	}
	for i, o := range outcomes {
		rc.term.Troubles.Note(&notMember, changes[i].ID, o.Err, "volume", uint32(changes[i].ID))
		if o.Err != nil {
			continue
		}
		rc.term.Log.Info("volume has been found elsewhere", "volume", uint32(o.Volume.ID), "epoch", o.Volume.Epoch, "members", rc.term.AddressesOf(changes[i].Members))
		rc.term.WarnOfPlacement(o.Volume)
	}
}

// successor returns the copy that takes over a deserted volume: the best copy that is no shorter than the last known length. Length says
// little about a replicated log, because its end may never have been acknowledged. So that copy must also have the current epoch, and its
// server must not have been excluded.
func (rc *Controller) successor(v *state.Volume, orphans []topology.Stray) (topology.Stray, bool) {
	last := rc.term.Tree.LastExtent(v.ID)
	copies := slices.DeleteFunc(plan.Fitting(v, orphans), func(s topology.Stray) bool {
		to, unfinished := rc.runner.Target(v.ID)
		return v.Copies() > 1 && s.Info.WholeIn < v.Epoch || topology.ExtentOf(&s.Info).Compare(last) < 0 ||
			unfinished && to == state.ServerID(s.At.Name)
	})
	if len(copies) == 0 {
		return topology.Stray{}, false
	}
	return plan.Best(copies), true
}
