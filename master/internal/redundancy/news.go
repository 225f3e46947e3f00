package redundancy

import (
	"slices"
	"sync"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/state"
)

// keys has no false values.
type keys map[key]bool

// put adds a key, or removes it.
func (s keys) put(k key, in bool) {
	if in {
		s[k] = true
	} else {
		delete(s, k)
	}
}

// add can be passed to a sequence of volumes.
func (s keys) add(v *state.Volume) bool {
	s[volumeKey(v.ID)] = true
	return true
}

// beside counts the other keys.
func (s keys) beside(k key) int {
	if s[k] {
		return len(s) - 1
	}
	return len(s)
}

// news are the units of which the leader has heard since the last round. Heartbeats must not wait for a round, so they have their own lock.
type news struct {
	due     chan struct{} // a send asks for a round at once
	watched sync.Map      // the keys of Controller.units

	mu  sync.Mutex
	ids keys
}

func (n *news) take() (ids keys) {
	n.mu.Lock()
	defer n.mu.Unlock()
	ids, n.ids = n.ids, keys{}
	return ids
}

// touch asks for a round that examines some volumes.
func (c *Controller) touch(ids ...blob.VolumeID) { c.news.add(volumeKey, ids...) }

func (n *news) add(as func(blob.VolumeID) key, ids ...blob.VolumeID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, id := range ids {
		n.ids[as(id)] = true
	}
	async.Kick(n.due)
}

func (c *Controller) touchSetOf(id uint32) {
	if set := c.term.Machine.View().SetOf(blob.VolumeID(id)); set != nil {
		c.news.add(setKey, set.First)
	}
}

// NoteRecords follows each change of the records.
func (c *Controller) NoteRecords() {
	c.Drains.follow()
	c.touch()
}

// isPlain reports whether the record of a volume asks for nothing but the copies that it has.
func isPlain(v *state.Volume) bool {
	return v.Erasure == nil && len(v.Members) == v.Copies() && !v.Change.Exists()
}

// NoteHeartbeat takes in a heartbeat that the topology has accepted.
func (c *Controller) NoteHeartbeat(hb *wire.Heartbeat) {
	if !hb.Leaving && hb.Shards != 0 {
		c.inventory.hear(state.ServerID(hb.URL), hb.Shards, hb.Incarnation)
	}
	policy, _ := c.term.ErasurePolicy()
	// On a disk that is nearly full, an encoding can't wait for the sweep.
	tight := c.term.FreeOf(hb.Disks).Tight()
	hurries := policy.Encodes() && tight
	if tight {
		async.Kick(c.term.VacuumsDue)
	}
	var ids []blob.VolumeID
	for _, id := range hb.Gone {
		ids = append(ids, blob.VolumeID(id))
		c.touchSetOf(id)
	}
	if hb.Full { // it may lack columns
		for set := range c.term.Machine.View().SetsOn(state.ServerID(hb.URL)) {
			c.news.add(setKey, set.First)
		}
	}
	for i := range hb.Volumes {
		info := &hb.Volumes[i]
		if info.Column.Set != 0 {
			c.news.add(setKey, blob.VolumeID(info.Column.First))
		}
		v, ok := c.term.Machine.Volume(blob.VolumeID(info.ID))
		if !ok {
			c.touchSetOf(info.ID) // a twin may have been released
			continue
		}
		if _, watched := c.news.watched.Load(volumeKey(v.ID)); watched || !isPlain(v) || info.Code != 0 || hurries || !slices.Contains(v.Members, state.ServerID(hb.URL)) {
			ids = append(ids, v.ID)
		}
		if hurries && info.ReadOnly && info.Code == 0 {
			c.Freeing.unjudged.Store(true)
		}
	}
	if len(ids) > 0 || hb.Full || hb.Leaving {
		c.touch(ids...)
	}
}
