package master

import (
	"fmt"
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/internal/outage"
	"weed/internal/remains"
	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

// The records of a master that was recovered may be older than the copies of the volumes: the masters that were lost have
// changed who holds a volume since, as the copies know. The newest epoch among the copies is right, and those of older ones
// may not become members by an old record. So until the volume servers have had the time to report, nobody is made a member
// of a volume of several copies, no server hears of its configuration, and the records are brought to what the copies know.

// catchUpPulses is the number of pulses for which volume servers are waited for that the records do not know.
const catchUpPulses = 3

// catchingUp reports whether the records may be older than the copies.
func (m *Master) catchingUp() bool { return m.store.Recovered() }

var (
	notLearned = outage.Kind{Began: "could not bring the records to what the volume servers know", Over: "the records are brought to what the volume servers know"}
	notOver    = outage.Kind{Began: "could not end the recovery"}
)

// catchUp brings the records to the newest epoch that copies know, and ends the time of that when all volume servers on
// record have reported, or for as long as a missing copy is waited for.
func (t *term) catchUp() {
	if !t.catchingUp() {
		return
	}
	behind, err := t.learnConfigs()
	t.troubles.Note(&notLearned, nil, err)
	age, unheard := t.deps.Now().Sub(t.start), 0
	for s := range t.machine.View().Servers() {
		if !t.tree.Presence(0, string(s.ID)).Heard && !isGivenUp(s) {
			unheard++
		}
	}
	waits := behind > 0 || err != nil || unheard > 0
	if age < catchUpPulses*t.cfg.Pulse || waits && age < t.cfg.RepairDelay {
		return
	}
	err = t.store.CaughtUp()
	t.troubles.Note(&notOver, nil, err)
	if err != nil {
		return
	}
	t.log.Info("the recovery is over: volumes may change hands again", "missingServers", unheard)
	kick(t.settlingDue)
}

// learnConfigs asks for the configurations of volumes of which a copy knows a later epoch than the records, and takes them
// over. It returns how many it did not get.
func (t *term) learnConfigs() (behind int, err error) {
	newest := map[blob.VolumeID]wire.VolumeConfig{} // Primary is the server to ask, until it has answered
	t.tree.Walk(func(s topology.ServerStatus) {
		for i := range s.Volumes {
			info := &s.Volumes[i]
			id := blob.VolumeID(info.ID)
			v, known := t.machine.Volume(id)
			layout, sound := recordLayout(info)
			layout.DiskVersion = 0
			if !known || !sound || v.State == state.Deleting || info.CopyEpoch <= max(v.Epoch, newest[id].Epoch) {
				continue
			}
			if of := v.Layout; of.Collection == layout.Collection && of.Placement == layout.Placement && of.TTL == layout.TTL {
				if !remains.SameLine(info.CopyEpoch, v.Epoch) { // too far to go: the copy stays a stray, for an operator to adopt
					behind++
					continue
				}
				newest[id] = wire.VolumeConfig{ID: info.ID, Epoch: info.CopyEpoch, Primary: s.URL}
			}
		}
	})
	asked := slices.Collect(maps.Values(newest))
	told := make([]wire.ReplicationStatus, len(asked))
	each(len(asked), func(i int) {
		path := fmt.Sprintf("%s?volumeId=%d", wire.PathReplicationStatus, asked[i].ID)
		if err := t.client.GetJSON(t.ctx, asked[i].Primary, path, &told[i]); err != nil {
			told[i] = wire.ReplicationStatus{} // the next pulse asks again
		}
	})
	var next []state.GroupChange
	for i := range told {
		change := changeOf(&told[i].VolumeConfig)
		if told[i].ID != asked[i].ID || told[i].Epoch < asked[i].Epoch || change.Check() != nil {
			behind++
			continue
		}
		next = append(next, change)
	}
	return behind, t.overtake(next)
}

// overtake brings records to later epochs, one by one: that is how epochs grow. Nobody hears of those between.
func (t *term) overtake(next []state.GroupChange) error {
	for _, c := range next {
		for _, member := range c.Members {
			if _, known := t.machine.Server(member); known {
				continue
			}
			// It has joined since. What else there is to know of it, it reports itself.
			s := state.Server{ID: member, PublicURL: string(member), DataCenter: topology.DefaultDataCenter, Rack: topology.DefaultRack}
			if _, err := propose(t.ctx, t.store, state.PutServer(s)); err != nil {
				return err
			}
		}
	}
	for {
		var changes []state.GroupChange
		for _, c := range next {
			if v, ok := t.machine.Volume(c.ID); ok && v.Epoch <= c.Epoch && v.State != state.Deleting {
				c.Epoch, c.Members = v.Epoch, slices.Clone(c.Members)
				changes = append(changes, c)
			}
		}
		if len(changes) == 0 {
			return nil
		}
		outcomes, err := proposeBatch(t, changes, state.Reconfigure)
		if err != nil {
			return err
		}
		for i, o := range outcomes {
			t.sync(changes[i].ID)
			if o.Err != nil {
				return fmt.Errorf("volume %d: %w", changes[i].ID, o.Err)
			}
		}
	}
}
