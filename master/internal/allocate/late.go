package allocate

import (
	"context"
	"maps"
	"sync"
	"time"

	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

const (
	// lateDiskTime is how long after a growth a disk that joins still gets its share of the new volumes.
	lateDiskTime = time.Minute
	// maxRecentGrowths bounds the layouts that are remembered for that.
	maxRecentGrowths = 256
)

// recentGrowths are the layouts that have just got volumes on whichever servers were there.
type recentGrowths struct {
	mu sync.Mutex
	of map[topology.LayoutKey]recentGrowth
}

type recentGrowth struct {
	began time.Time
	done  chan struct{}
}

// note remembers a growth that begins. The caller calls end when the growth is over.
func (r *recentGrowths) note(key topology.LayoutKey, now time.Time) (end func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.forgetOld(now); r.of == nil {
		r.of = map[topology.LayoutKey]recentGrowth{}
	}
	g := recentGrowth{now, make(chan struct{})}
	if _, known := r.of[key]; known || len(r.of) < maxRecentGrowths {
		r.of[key] = g
	}
	return func() { close(g.done) }
}

func (r *recentGrowths) all(now time.Time) map[topology.LayoutKey]recentGrowth {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forgetOld(now)
	return maps.Clone(r.of)
}

// forgetOld needs r.mu.
func (r *recentGrowths) forgetOld(now time.Time) {
	maps.DeleteFunc(r.of, func(_ topology.LayoutKey, g recentGrowth) bool { return now.Sub(g.began) > lateDiskTime })
}

// Welcome gives a disk that has just joined a volume of each layout that has grown a moment ago.
//
// The disks of a machine start together, but report one by one, and the first put does not wait for them. Without a volume, the later
// disks would take no data until the volumes on the first disks are full.
func (al *Controller) Welcome(at *topology.Location) {
	if at.Machine == "" {
		return
	}
	here := topology.Preference{DataNode: at.URL}
	for key, growth := range al.recent.all(al.term.Now()) {
		al.term.Jobs.Start(func() {
			al.term.Clock.Wait(context.Background(), async.Never, growth.done)  // it ends with the term at the latest
			al.term.Clock.Wait(context.Background(), async.Never, al.welcoming) // a new volume has copies on other late disks, too
			defer async.Kick(al.welcoming)
			if al.lacks(at, key) {
				// A failure is no loss: the layout has writable volumes, and its next growth prefers the emptiest disks.
				_, _ = al.Grow(key, here, 1)
			}
		})
	}
}

// lacks reports whether a server has no volume of a layout. A collection that was deleted meanwhile must not come back.
func (al *Controller) lacks(at *topology.Location, key topology.LayoutKey) bool {
	view := al.term.Machine.View()
	for v := range view.VolumesOn(state.ServerID(at.Name)) {
		if node.GroupOf(v).Key == key {
			return false
		}
	}
	for v := range view.VolumesIn(key.Collection) {
		if v.State != state.Deleting {
			return true
		}
	}
	return false
}
