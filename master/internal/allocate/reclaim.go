package allocate

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/internal/task/outage"
	"weed/master/internal/async"
	"weed/master/internal/cleanup"
	"weed/topology"
)

// assignmentLifetime is how long a file ID keeps an otherwise unused volume from being reclaimed.
const assignmentLifetime = 10 * time.Minute

// ErrReclaimed is returned by AssignTo if the volume was chosen for deletion after it was picked. The caller picks again.
var ErrReclaimed = errors.New("the picked volume is being deleted")

var notReclaimed = outage.Kind{Began: "could not delete an unused volume to free its slot"}

// growReclaiming is Grow that deletes unused volumes if there is no slot for a new one.
func (al *Controller) growReclaiming(w Wish) (made int, err error) {
	if made, err = al.Grow(w.Key, w.Pref, 0); !lacksSlots(err) {
		return made, err
	}
	if al.term.Clock.Wait(al.term.Ctx, async.Never, al.reclaiming) == async.Canceled {
		return 0, al.term.Ctx.Err()
	}
	defer async.Kick(al.reclaiming)
	// In a burst of new layouts, all slots can belong to volumes that are still being created. Most of those will be unused.
	for _, done := range al.running.all() {
		if al.term.Clock.Wait(al.term.Ctx, async.Never, done) == async.Canceled {
			return 0, al.term.Ctx.Err()
		}
	}
	// Another growth may take the freed slot. The loop ends, because each round deletes a candidate or finds it in use.
	for progress := true; progress && lacksSlots(err); {
		progress = al.reclaim(w)
		made, err = al.Grow(w.Key, w.Pref, 0)
	}
	return made, err
}

// runningGrowths tracks the calls of Grow that are in progress.
type runningGrowths struct {
	mu   sync.Mutex
	done []chan struct{}
}

func (r *runningGrowths) begin() (end func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	done := make(chan struct{})
	r.done = append(r.done, done)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.done = slices.DeleteFunc(r.done, func(c chan struct{}) bool { return c == done })
		close(done)
	}
}

// all returns a channel for each call, which is closed when the call returns.
func (r *runningGrowths) all() []chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.done)
}

func lacksSlots(err error) bool {
	return errors.Is(err, topology.ErrNoFreeSlots) || errors.Is(err, topology.ErrCannotPlace)
}

// reclaim deletes the unused volumes whose slots a new volume needs. It reports whether another call could achieve more.
func (al *Controller) reclaim(w Wish) (progress bool) {
	if al.term.Restore.IsUnfinished() { // a restore ends only when it finds all its volumes
		return false
	}
	tree, now := al.term.Tree, al.term.Now()
	ids := tree.Reclaimable(w.Key, w.Pref, func(id blob.VolumeID) bool { return al.assignments.isIdle(id, now) })
	for _, id := range ids {
		tree.Withhold(id, true) // first, so that a caller who gets ErrReclaimed picks another volume
		err := cleanup.ErrKept
		if al.assignments.block(id, now) {
			err = al.cleanup.DeleteUnused(id)
		}
		if errors.Is(err, cleanup.ErrKept) {
			al.assignments.unblock(id, now)
			tree.Withhold(id, false)
			return true
		}
		// After any other error the primary may refuse writes. So the volume stays withheld, and is a candidate for the next call.
		if al.term.Troubles.Note(&notReclaimed, id, err, "volume", uint32(id)); err != nil {
			return false
		}
	}
	return len(ids) > 0
}

// assignments records when each volume last got a file ID, so that no volume is deleted while a client is about to write to it.
type assignments struct {
	// termStart stands in for volumes without an entry, because a former leader may have assigned file IDs in them.
	termStart time.Time

	mu       sync.Mutex
	volumes  map[blob.VolumeID]assignment
	prunedAt time.Time
}

type assignment struct {
	last    time.Time // zero for a volume that this term has created, and that has never had a file ID
	blocked bool      // the volume is being deleted
}

// noteCreated is called before a new volume can be picked.
func (a *assignments) noteCreated(id blob.VolumeID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.volumes[id] = assignment{}
}

// note records a file ID. It returns false if the volume is blocked.
func (a *assignments) note(id blob.VolumeID, now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.volumes[id].blocked {
		return false
	}
	a.volumes[id] = assignment{last: now}
	return true
}

// isIdle reports whether a volume has had no file ID for assignmentLifetime.
func (a *assignments) isIdle(id blob.VolumeID, now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.isIdleLocked(id, now)
}

func (a *assignments) isIdleLocked(id blob.VolumeID, now time.Time) bool {
	entry, known := a.volumes[id]
	if !known {
		entry.last = a.termStart
	}
	return entry.blocked || now.Sub(entry.last) >= assignmentLifetime
}

// block refuses further file IDs in a volume, provided that it is still idle.
func (a *assignments) block(id blob.VolumeID, now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.isIdleLocked(id, now) {
		return false
	}
	a.volumes[id] = assignment{last: now, blocked: true}
	return true
}

// unblock allows file IDs again, and counts the volume as in use.
func (a *assignments) unblock(id blob.VolumeID, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.volumes[id] = assignment{last: now}
}

// prune drops the entries of deleted volumes. It keeps recent entries, because a caller of Pick may still hold such a volume.
func (a *assignments) prune(now time.Time, exists func(blob.VolumeID) bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now.Sub(a.prunedAt) < assignmentLifetime {
		return
	}
	a.prunedAt = now
	maps.DeleteFunc(a.volumes, func(id blob.VolumeID, entry assignment) bool {
		return now.Sub(entry.last) >= assignmentLifetime && !exists(id)
	})
}
