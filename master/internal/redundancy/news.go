package redundancy

import (
	"slices"
	"sync"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/state"
)

type idSet map[blob.VolumeID]struct{}

// put adds an id to a set, or removes it.
func (s idSet) put(id blob.VolumeID, in bool) {
	if in {
		s[id] = struct{}{}
	} else {
		delete(s, id)
	}
}

// add can be passed to a sequence of volumes.
func (s idSet) add(v *state.Volume) bool {
	s.put(v.ID, true)
	return true
}

// news are the units of which the leader has heard since the last round. Heartbeats must not wait for a round, so they have their own lock.
type news struct {
	due     chan struct{} // a send asks for a round at once
	watched sync.Map      // the ids of Controller.units

	mu  sync.Mutex
	ids idSet
}

func (n *news) take() (ids idSet) {
	n.mu.Lock()
	defer n.mu.Unlock()
	ids, n.ids = n.ids, idSet{}
	return ids
}

// touch asks for a round that examines some units.
func (c *Controller) touch(ids ...blob.VolumeID) { c.news.add(ids...) }

func (n *news) add(ids ...blob.VolumeID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, id := range ids {
		n.ids.put(id, true)
	}
	async.Kick(n.due)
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
		c.inventory.hear(state.ServerID(hb.URL), hb.Shards)
	}
	c.Sets.noteHeartbeat(hb)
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
	}
	for i := range hb.Volumes {
		info := &hb.Volumes[i]
		v, ok := c.term.Machine.Volume(blob.VolumeID(info.ID))
		if !ok {
			continue
		}
		if _, watched := c.news.watched.Load(v.ID); watched || !isPlain(v) || info.Code != 0 || hurries || !slices.Contains(v.Members, state.ServerID(hb.URL)) {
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
