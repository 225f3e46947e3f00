package reconcile

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/internal/remains"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

// UnknownPulses is the number of pulses for which the copies of a volume without a record are waited for.
const UnknownPulses = 2

// unknown are the volumes that servers hold and that have no record.
type unknown struct {
	due chan struct{} // a send asks for learnConfigurations

	mu    sync.Mutex
	since map[blob.VolumeID]time.Time
	told  map[term.CopyKey]toldConfig
	asked map[term.CopyKey]topology.Stray // copies whose servers are to be asked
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

// begin returns since when a volume is known to have no record.
func (u *unknown) begin(id blob.VolumeID, now time.Time) time.Time {
	u.mu.Lock()
	defer u.mu.Unlock()
	if _, has := u.since[id]; !has {
		u.since[id] = now
	}
	return u.since[id]
}

// sweep forgets volumes that are over.
func (u *unknown) sweep(over func(blob.VolumeID) bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	maps.DeleteFunc(u.since, func(id blob.VolumeID, _ time.Time) bool { return over(id) })
	maps.DeleteFunc(u.told, func(at term.CopyKey, _ toldConfig) bool { _, has := u.since[at.Volume]; return !has })
}

// copies returns what copies know; it is false when servers have to be asked first.
func (u *unknown) copies(strays []topology.Stray) (copies []remains.Copy, known bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	known = true
	for _, s := range strays {
		at := term.CopyKey{Volume: blob.VolumeID(s.Info.ID), Server: state.ServerID(s.At.Name)}
		c, told := u.told[at]
		if s.Info.CopyEpoch > 0 && (!told || c.reported != s.Info.CopyEpoch) {
			u.asked[at], known = s, false
			continue
		}
		copies = append(copies, remains.Copy{Server: s.At.Name, Epoch: max(c.Epoch, c.reported), Primary: c.Primary, Members: c.Members})
	}
	if !known {
		async.Kick(u.due)
	}
	return copies, known
}

// learnConfigurations asks servers which configurations their copies of unknown volumes know. Members of which nobody else
// has told are waited for, too.
func (rc *Controller) learnConfigurations() {
	rc.unknown.mu.Lock()
	asked := rc.unknown.asked
	rc.unknown.asked = map[term.CopyKey]topology.Stray{}
	rc.unknown.mu.Unlock()
	if len(asked) == 0 {
		return
	}
	places := slices.Collect(maps.Keys(asked))
	async.Each(len(places), func(i int) {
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

// firstRecord returns the record for a volume that has none, if it can be said who holds it. Where its configuration is
// lost, too, that is the server with the best copy, once as many have been reported as there should be, or have had the
// time to. The others are made equal to it then.
func (rc *Controller) firstRecord(strays []topology.Stray, missing remains.Missing) (v state.Volume, ok bool) {
	id := blob.VolumeID(strays[0].Info.ID)
	if id > state.MaxAdopted {
		return v, false
	}
	strays = slices.DeleteFunc(slices.Clone(strays), func(s topology.Stray) bool { _, sound := term.RecordLayout(&s.Info); return !sound })
	if len(strays) == 0 {
		return v, false
	}
	one := term.Best(strays)
	layout, _ := term.RecordLayout(&one.Info)
	same := copiesOf(layout, strays)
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

// Withholds returns why a volume that has no record may be there all the same, nil if it is not.
func (rc *Controller) Withholds(id blob.VolumeID) error {
	switch {
	case rc.term.Machine.View().Removed(id):
		return nil
	case rc.recovery.Waits():
		return fmt.Errorf("volume %d %w; %s", id, node.ErrUnreachable, rc.recovery.WhatIsAwaited())
	case rc.unknown.has(id):
		return fmt.Errorf("volume %d %w; the masters are about to take it in", id, node.ErrUnreachable)
	}
	return nil
}
