package allocate

import (
	"errors"
	"maps"
	"sync"
	"time"

	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/topology"
)

// growOnce creates volumes for a wish, and waits until one is writable. If the servers fail to create the volumes, or these never become
// writable, no more are created for a while: those would fail in the same way, and each uses up an id.
func (al *Controller) growOnce(w Wish) (made int, err error) {
	key := growthKey{w.Key, w.Pref}
	last := al.failed.last(key, al.term.Clock.Now())
	if al.term.Clock.Now().Before(last.retryAt) {
		return 0, last.err
	}
	made, err = al.growReclaiming(w)
	if errors.Is(err, node.ErrOrder) {
		pause := growPause
		if last.err == nil { // a server may just have died, and the next try then goes to the others
			pause = 0
		}
		al.failed.add(key, failedGrowth{err, al.term.Clock.Now().Add(pause)})
	}
	if err != nil {
		return 0, err
	}
	if !al.awaitSync(w) && al.term.Tree.Syncing(w.Key, w.Pref) {
		al.failed.add(key, failedGrowth{topology.ErrNoWritable, al.term.Clock.Now().Add(time.Minute)})
		al.term.Log.Error("new volumes do not get in sync: can their servers reach each other?", "layout", w.Key.String(), "volumes", made)
		return 0, topology.ErrNoWritable
	}
	return made, nil
}

// growPause is the pause after servers have failed to create volumes twice.
const growPause = 3 * time.Second

// failedGrowths remembers the recent growths that have brought no writable volume.
type failedGrowths struct {
	mu sync.Mutex
	of map[growthKey]failedGrowth
}

type failedGrowth struct {
	err     error
	retryAt time.Time
}

// last returns the zero value if no growth has failed lately.
func (g *failedGrowths) last(key growthKey, now time.Time) failedGrowth {
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.of, func(_ growthKey, f failedGrowth) bool { return now.Sub(f.retryAt) > growPause })
	return g.of[key]
}

func (g *failedGrowths) add(key growthKey, f failedGrowth) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.of == nil {
		g.of = map[growthKey]failedGrowth{}
	}
	g.of[key] = f
}

// syncTimeout bounds the wait for volumes whose copies are all present, but not yet known to be in sync in a new epoch.
const syncTimeout = 5 * time.Second

// awaitSync waits until a volume for the wish is in sync. It returns false if no volume is about to be in sync, or
// after syncTimeout. More volumes are needed then.
func (al *Controller) awaitSync(w Wish) bool {
	end := al.term.Clock.Now().Add(syncTimeout)
	for {
		heard := al.term.News.Wait()
		if _, err := al.term.Tree.Pick(w.Key, w.Pref); err == nil {
			return true
		}
		if !al.term.Tree.Syncing(w.Key, w.Pref) {
			_, err := al.term.Tree.Pick(w.Key, w.Pref) // a heartbeat may have brought the volume in sync since the first look
			return err == nil
		}
		if al.term.Clock.Wait(al.term.Ctx, end, heard) != async.Signaled {
			return false
		}
	}
}
