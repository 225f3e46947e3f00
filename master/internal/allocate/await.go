package allocate

import (
	"sync"
	"time"

	"weed/master/internal/async"
	"weed/topology"
)

// growOnce creates volumes for a wish, and waits until one is writable. If the new volumes never become writable, no more are created for a
// while: those would fail in the same way.
func (al *Controller) growOnce(w Wish) (made int, err error) {
	key := growthKey{w.Key, w.Pref}
	if al.idleGrowths.has(key, al.term.Clock.Now()) {
		return 0, topology.ErrNoWritable
	}
	if made, err = al.Grow(w.Key, w.Pref, 0); err != nil {
		return 0, err
	}
	if !al.awaitSync(w) && al.term.Tree.Syncing(w.Key, w.Pref) {
		al.idleGrowths.add(key, al.term.Clock.Now())
		al.term.Log.Error("new volumes do not get in sync: can their servers reach each other?", "layout", w.Key.String(), "volumes", made)
		return 0, topology.ErrNoWritable
	}
	return made, nil
}

// idleGrowths remembers the growths of the last minute whose volumes did not become writable.
type idleGrowths struct {
	mu sync.Mutex
	at map[growthKey]time.Time
}

func (g *idleGrowths) has(key growthKey, now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for k, at := range g.at {
		if now.Sub(at) > time.Minute {
			delete(g.at, k)
		}
	}
	_, has := g.at[key]
	return has
}

func (g *idleGrowths) add(key growthKey, now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.at == nil {
		g.at = map[growthKey]time.Time{}
	}
	g.at[key] = now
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
