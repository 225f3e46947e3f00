package reconcile

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/internal/cluster/remains"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// UnknownPulses is the number of heartbeat intervals to wait for the copies of a volume without a record.
const UnknownPulses = 2

// unknown are the volumes that servers hold and that have no record.
type unknown struct {
	due chan struct{} // a send triggers learnConfigurations

	mu    sync.Mutex
	since map[blob.VolumeID]time.Time
	told  map[term.CopyKey]toldConfig
	asked map[term.CopyKey]topology.Stray // copies whose servers must be asked
}

// toldConfig is the configuration that a copy knew when it was reported with an epoch.
type toldConfig struct {
	reported uint64
	wire.VolumeConfig
}

func newUnknown() unknown {
	return unknown{due: make(chan struct{}, 1), since: map[blob.VolumeID]time.Time{}, told: map[term.CopyKey]toldConfig{},
		asked: map[term.CopyKey]topology.Stray{}}
}

func (u *unknown) has(id blob.VolumeID) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	_, has := u.since[id]
	return has
}

// begin returns the time when a volume was first seen without a record.
func (u *unknown) begin(id blob.VolumeID, now time.Time) time.Time {
	u.mu.Lock()
	defer u.mu.Unlock()
	if _, has := u.since[id]; !has {
		u.since[id] = now
	}
	return u.since[id]
}

// sweep forgets the volumes for which over returns true.
func (u *unknown) sweep(over func(blob.VolumeID) bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	maps.DeleteFunc(u.since, func(id blob.VolumeID, _ time.Time) bool { return over(id) })
	maps.DeleteFunc(u.told, func(at term.CopyKey, _ toldConfig) bool { _, has := u.since[at.Volume]; return !has })
}

// copies returns the configurations that the copies know. known is false if their servers must be asked first.
func (u *unknown) copies(orphans []topology.Stray) (copies []remains.Copy, known bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	known = true
	for _, s := range orphans {
		at := term.CopyKey{Volume: blob.VolumeID(s.Info.ID), Server: state.ServerID(s.At.Name)}
		c, told := u.told[at]
		if s.Info.CopyEpoch > 0 && (!told || c.reported != s.Info.CopyEpoch) {
			u.asked[at], known = s, false
			continue
		}
		copies = append(copies, remains.Copy{Server: s.At.Name, Epoch: max(c.Epoch, c.reported), Primary: c.Primary, Members: c.Members,
			Replicated: s.Info.ReplicaPlacement != wire.ReplicaPlacement{}})
	}
	if !known {
		async.Kick(u.due)
	}
	return copies, known
}

// learnConfigurations asks servers for the configurations of their copies of unknown volumes. The masters then also wait for the members
// that no other server has mentioned.
func (rc *Controller) learnConfigurations() {
	rc.unknown.mu.Lock()
	asked := rc.unknown.asked
	rc.unknown.asked = map[term.CopyKey]topology.Stray{}
	rc.unknown.mu.Unlock()
	if len(asked) == 0 {
		return
	}
	places := slices.Collect(maps.Keys(asked))
	async.Each(rc.term.Clock, len(places), func(i int) {
		at := places[i]
		var status wire.ReplicationStatus
		err := rc.term.Client.GetJSON(rc.term.Ctx, asked[at].At.URL, fmt.Sprintf("%s?volumeId=%d", wire.PathReplicationStatus, at.Volume), &status)
		if err != nil {
			return // the next pulse asks again
		}
		if slices.Contains(status.Members, string(at.Server)) { // else its files may come from anywhere
			err = rc.recovery.ExpectServers(status.Members)
		}
		if err == nil {
			rc.unknown.mu.Lock()
			defer rc.unknown.mu.Unlock()
			rc.unknown.told[at] = toldConfig{asked[at].Info.CopyEpoch, status.VolumeConfig}
		}
	})
	async.Kick(rc.term.SettlingDue)
}

// firstRecord returns the record for a volume that has none, if its members can be determined. If the configuration is lost too, the server
// with the best copy becomes the only member. That happens when all copies have been reported, or after UnknownPulses. The other copies are
// then brought in line with that copy.
func (rc *Controller) firstRecord(orphans []topology.Stray, missing remains.Missing) (v state.Volume, ok bool) {
	id := blob.VolumeID(orphans[0].Info.ID)
	if id > state.MaxAdopted {
		return v, false
	}
	orphans = slices.DeleteFunc(slices.Clone(orphans), func(s topology.Stray) bool { _, sound := plan.RecordLayout(&s.Info); return !sound })
	if len(orphans) == 0 {
		return v, false
	}
	one := plan.Best(orphans)
	layout, _ := plan.RecordLayout(&one.Info)
	same := copiesOf(layout, orphans)
	now := rc.term.Now()
	since := rc.unknown.begin(id, now)
	copies, known := rc.unknown.copies(same)
	if !known {
		return v, false
	}
	v = rc.adoption(&one.Info, layout, one.At.Name)
	switch verdict, newest := remains.Judge(copies, missing); verdict {
	case remains.Wait:
		return v, false
	case remains.Resume:
		change := node.ChangeOf(&wire.VolumeConfig{ID: uint32(id), Epoch: newest.Epoch, Primary: newest.Primary, Members: newest.Members})
		v.Epoch, v.Group = newest.Epoch, change.Group
		return v, true
	case remains.Begin:
		if newest.Epoch > 0 {
			v.Epoch = remains.Above(newest.Epoch, rand.Uint64())
		}
	}
	return v, len(same) >= layout.Copies() || now.Sub(since) >= UnknownPulses*rc.term.Cfg.Pulse
}

// Withholds returns an error if a volume without a record may exist all the same. It returns nil if the volume does not exist.
func (rc *Controller) Withholds(id blob.VolumeID) error {
	switch {
	case rc.term.Machine.View().Removed(id):
		return nil
	case rc.recovery.Waits():
		return fmt.Errorf("volume %d %w; %s", id, node.ErrUnreachable, rc.recovery.WhatIsAwaited())
	case rc.unknown.has(id):
		return fmt.Errorf("volume %d %w; the masters are about to register it", id, node.ErrUnreachable)
	}
	return nil
}
