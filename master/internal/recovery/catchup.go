package recovery

import (
	"fmt"
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/remains"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// The records of a recovered master may be older than the copies of the volumes: the lost masters may have changed a volume's members since.
// The newest epoch among the copies is right, and an old record must not make a stale copy a member. So, until the volume servers have had
// time to report:
//   - no server becomes a member of a replicated volume
//   - no server is sent the configuration of a replicated volume
//   - the records are updated to what the copies know

// CatchUpPulses is the number of heartbeat intervals to wait for volume servers that have no record.
const CatchUpPulses = 3

var (
	notLearned = outage.Kind{Began: "could not update the records from the volume servers' reports", Over: "the records were updated from the volume servers' reports"}
	notOver    = outage.Kind{Began: "could not end the recovery"}
)

// catchUp updates the records to the newest epoch that the copies know. It ends the recovery when all volume servers on record have
// reported, or after RepairDelay.
func (rc *Controller) catchUp() {
	if !rc.term.CatchingUp() {
		return
	}
	behind, err := rc.learnConfigs()
	rc.term.Troubles.Note(&notLearned, nil, err)
	age, unheard := rc.term.Now().Sub(rc.term.Started), len(rc.unheard())
	waits := behind > 0 || err != nil || unheard > 0
	if age < CatchUpPulses*rc.term.Cfg.Pulse || waits && age < rc.term.Cfg.RepairDelay {
		return
	}
	err = rc.term.Store.CaughtUp()
	rc.term.Troubles.Note(&notOver, nil, err)
	if err != nil {
		return
	}
	rc.term.Log.Info("the recovery is over: the members of volumes can change again", "missingServers", unheard)
	async.Kick(rc.term.SettlingDue)
}

// unheard returns the volume servers on record that a recovered master waits for.
func (rc *Controller) unheard() (servers []state.ServerID) {
	if !rc.term.CatchingUp() {
		return nil
	}
	for s := range rc.term.Machine.View().Servers() {
		if !rc.term.Presence(0, s.ID).Heard {
			servers = append(servers, s.ID)
		}
	}
	return servers
}

// learnConfigs fetches and records the configurations of the volumes for which a copy knows a later epoch than the records. It returns how
// many configurations it did not get.
func (rc *Controller) learnConfigs() (behind int, err error) {
	newest := map[blob.VolumeID]wire.VolumeConfig{}  // Primary is the server to ask, until it has answered
	placements := map[blob.VolumeID]blob.Placement{} // of those copies
	rc.term.Tree.Walk(func(s topology.ServerStatus) {
		for i := range s.Volumes {
			info := &s.Volumes[i]
			id := blob.VolumeID(info.ID)
			v, known := rc.term.Machine.Volume(id)
			layout, sound := plan.RecordLayout(info)
			if !known || !sound || v.State == state.Deleting || info.CopyEpoch <= max(v.Epoch, newest[id].Epoch) {
				continue
			}
			placement := layout.Placement
			if slices.Contains(v.Members, state.ServerID(s.Name)) { // the lost masters may have changed the placement
				layout.Placement = v.Placement
			}
			if v.Matches(layout) {
				if !remains.SameLine(info.CopyEpoch, v.Epoch) { // the epoch is too far ahead: the copy stays an orphan replica, for an operator to adopt
					behind++
					continue
				}
				newest[id] = wire.VolumeConfig{ID: info.ID, Epoch: info.CopyEpoch, Primary: s.URL}
				placements[id] = placement
			}
		}
	})
	asked := slices.Collect(maps.Values(newest))
	told := make([]wire.ReplicationStatus, len(asked))
	async.Each(rc.term.Clock, len(asked), func(i int) {
		path := fmt.Sprintf("%s?volumeId=%d", wire.PathReplicationStatus, asked[i].ID)
		if err := rc.term.Client.GetJSON(rc.term.Ctx, asked[i].Primary, path, &told[i]); err != nil {
			told[i] = wire.ReplicationStatus{} // the next pulse asks again
		}
	})
	var next []state.GroupChange
	for i := range told {
		change := node.ChangeOf(&told[i].VolumeConfig)
		if told[i].ID != asked[i].ID || told[i].Epoch < asked[i].Epoch || change.Check() != nil {
			behind++
			continue
		}
		next = append(next, change)
	}
	var steps []state.PlacementStep
	for _, c := range next {
		if v, ok := rc.term.Machine.Volume(c.ID); ok && v.Placement != placements[c.ID] {
			steps = append(steps, term.Request(v, placements[c.ID]))
		}
	}
	if err := rc.term.ChangePlacements(steps); err != nil { // first: with the epoch of the copies this would not be noticed again
		return behind, err
	}
	return behind, rc.overtake(next)
}

// overtake advances records to later epochs, one epoch at a time, because a command raises an epoch only by one.
// No server is sent the intermediate epochs.
func (rc *Controller) overtake(next []state.GroupChange) error {
	for _, c := range next {
		for _, member := range c.Members {
			if _, known := rc.term.Machine.Server(member); known {
				continue
			}
			// The server has joined since. Its own heartbeat fills in the rest of the record.
			s := state.Server{ID: member, PublicURL: string(member), DataCenter: topology.DefaultDataCenter, Rack: topology.DefaultRack}
			if _, err := node.Propose(rc.term.Ctx, rc.term.Store, state.PutServer(s)); err != nil {
				return err
			}
		}
	}
	for {
		var changes []state.GroupChange
		for _, c := range next {
			if v, ok := rc.term.Machine.Volume(c.ID); ok && v.Epoch <= c.Epoch && v.State != state.Deleting {
				c.Epoch, c.Members = v.Epoch, slices.Clone(c.Members)
				changes = append(changes, c)
			}
		}
		if len(changes) == 0 {
			return nil
		}
		outcomes, err := term.ProposeBatch(rc.term, changes, state.Reconfigure)
		if err != nil {
			return err
		}
		for i, o := range outcomes {
			rc.term.Records.Sync(changes[i].ID)
			if o.Err != nil {
				return fmt.Errorf("volume %d: %w", changes[i].ID, o.Err)
			}
		}
	}
}
