package reconcile

import (
	"errors"
	"log/slog"
	"slices"
	"sync"

	"weed/internal/blob"
	"weed/internal/outage"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// Adopt accepts volumes of one copy that are reported by a server and of which no record exists: files from elsewhere, or
// from before the masters lost their data. Those of several copies wait as orphan replicas, and so do those that have been
// moved once, since others may have them: see firstRecord.
func (rc *Controller) Adopt(hb *wire.Heartbeat) error {
	var found []state.Volume
	var view *state.View
	for i := range hb.Volumes {
		info := &hb.Volumes[i]
		id := blob.VolumeID(info.ID)
		if _, known := rc.term.Machine.Volume(id); known || id > state.MaxAdopted {
			continue
		}
		if view == nil {
			view = rc.term.Machine.View()
		}
		layout, ok := term.RecordLayout(info)
		moved := info.WholeIn > 0 || info.CopyEpoch > 0 && !info.InSync // it has a group
		if !ok || layout.Copies() > 1 || moved || view.Removed(id) {
			continue
		}
		found = append(found, rc.adoption(info, layout, hb.URL))
	}
	return rc.takeIn(found)
}

// adoption is the record of a volume that has none, when the copy on a server is to be its first. Its epoch lies
// above the one that the copy knows: that had other members, for all that is known.
func (rc *Controller) adoption(info *wire.VolumeInfo, layout state.Layout, server string) state.Volume {
	id := state.ServerID(server)
	return state.Volume{ID: blob.VolumeID(info.ID), Layout: layout, State: rc.stateOf(info), Epoch: info.CopyEpoch + 1,
		Group: state.Group{Primary: id, Members: []state.ServerID{id}}}
}

var (
	notAdopted  = outage.Kind{Began: "a volume can't be taken in", Level: slog.LevelError}
	notTakenIn  = outage.Kind{Began: "could not take in volumes that no master knows"}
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
		rc.term.Log.Info("took in volumes that no master knew", "volumes", adopted)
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

// NoteStates makes the records say of each reported volume whether its members take blobs, so that the next
// leader knows before they have reported to it.
func (rc *Controller) NoteStates(hb *wire.Heartbeat) error {
	if len(hb.Volumes) == 0 {
		return nil
	}
	rc.noting.Lock() // what another server reports meanwhile counts for the next
	defer rc.noting.Unlock()
	var changes []state.StateChange
	for i := range hb.Volumes {
		v, ok := rc.term.Machine.Volume(blob.VolumeID(hb.Volumes[i].ID))
		if !ok || !node.Served(v) || !slices.Contains(v.Members, state.ServerID(hb.URL)) {
			continue
		}
		to := rc.stateOf(&hb.Volumes[i])
		if to == v.State || to == state.Writable && rc.term.Tree.Blocked(v.ID) {
			continue
		}
		changes = append(changes, state.StateChange{ID: v.ID, Epoch: v.Epoch, From: v.State, To: to})
	}
	if len(changes) == 0 {
		return nil
	}
	_, err := term.ProposeBatch(rc.term, changes, state.SetStates) // the faster writer knows better
	for _, c := range changes {
		rc.term.Records.Sync(c.ID)
	}
	return err
}

// SettleStrays decides what becomes of copies on servers that are no members of their volume: of all of
// them for no ids.
func (rc *Controller) SettleStrays(ids ...blob.VolumeID) {
	if rc.term.CatchingUp() {
		return
	}
	rc.straying.Lock()
	defer rc.straying.Unlock()
	var strays []topology.Stray
	if len(ids) == 0 {
		strays = rc.term.Tree.Strays(0)
		rc.unknown.sweep(func(id blob.VolumeID) bool { return len(rc.term.Tree.Strays(id)) == 0 })
	}
	for _, id := range ids {
		strays = append(strays, rc.term.Tree.Strays(id)...)
	}
	missing := sync.OnceValue(rc.recovery.WhoIsMissing)
	var changes []state.GroupChange
	var found []state.Volume
	var lost []state.PlacementStep
	for len(strays) > 0 {
		id := blob.VolumeID(strays[0].Info.ID)
		n := 1
		for n < len(strays) && blob.VolumeID(strays[n].Info.ID) == id {
			n++
		}
		v, known := rc.term.Machine.Volume(id)
		if known && node.Served(v) {
			if step, ok := rc.lostChange(v, strays[:n]); ok {
				lost = append(lost, step)
			}
		}
		switch {
		case known && node.Served(v) && rc.term.Deserted(v):
			if s, ok := rc.successor(v, strays[:n]); ok {
				changes = append(changes, term.SoleMember(v, s.At.Name))
			}
		case known && node.Served(v):
			rc.repair.TakeBack(v, strays[:n])
		case known:
		case rc.term.Machine.View().Removed(id):
			rc.cleanup.DeleteLeftovers(id, strays[:n])
		default:
			if v, ok := rc.firstRecord(strays[:n], missing()); ok {
				found = append(found, v)
			}
		}
		strays = strays[n:]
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
	async.Kick(rc.term.SettlingDue) // other copies of them may be needed now
}

// successor returns the copy that replaces the copy of a deserted volume: the best of the copies that are no shorter than
// the length seen last. Length says little about a replicated log, since its end may never have been acknowledged. So the
// copy must be of the epoch in force, and not on a server that was left out.
func (rc *Controller) successor(v *state.Volume, strays []topology.Stray) (topology.Stray, bool) {
	last := rc.term.Tree.LastExtent(v.ID)
	copies := slices.DeleteFunc(term.Fitting(v, strays), func(s topology.Stray) bool {
		to, unfinished := rc.repair.Target(v.ID)
		return v.Copies() > 1 && s.Info.WholeIn < v.Epoch || topology.ExtentOf(&s.Info).Compare(last) < 0 ||
			unfinished && to == state.ServerID(s.At.Name)
	})
	if len(copies) == 0 {
		return topology.Stray{}, false
	}
	return term.Best(copies), true
}
