package repair

import (
	"cmp"
	"iter"
	"slices"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/master/internal/async"
	"weed/master/internal/term"
	"weed/master/state"
)

// Jobs are the replication jobs of a term, at most one for each volume.
type Jobs struct {
	steps async.Flights[blob.VolumeID] // each replication job takes one step at a time
	Due   chan struct{}                // a send advances the jobs at once

	mu      sync.Mutex
	open    map[blob.VolumeID]*Job
	touched map[blob.VolumeID]struct{}  // volumes whose jobs have news
	load    load                        // of the open jobs
	failed  map[blob.VolumeID]failedJob // the last failed job of each volume, until it is reported
	avoid   map[term.CopyKey]time.Time
	refused map[blob.VolumeID]error // why a volume can't be repaired now
}

type failedJob struct {
	from, to state.ServerID
	err      error
}

func newJobs() Jobs {
	return Jobs{Due: make(chan struct{}, 1), open: map[blob.VolumeID]*Job{}, touched: map[blob.VolumeID]struct{}{},
		load: load{of: map[state.ServerID]int{}}, failed: map[blob.VolumeID]failedJob{},
		avoid: map[term.CopyKey]time.Time{}, refused: map[blob.VolumeID]error{}}
}

// Of returns the replication job of a volume, nil if there is none.
func (c *Jobs) Of(id blob.VolumeID) *Job {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.open[id]
}

// Count returns how many replication jobs there are.
func (c *Jobs) Count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.open)
}

// All returns the replication jobs in the order in which they began.
func (c *Jobs) All() []*Job {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]*Job, 0, len(c.open))
	for _, one := range c.open {
		all = append(all, one)
	}
	slices.SortFunc(all, func(a, b *Job) int { return cmp.Or(a.began.Compare(b.began), cmp.Compare(a.ID, b.ID)) })
	return all
}

// next returns the jobs that are due: the jobs with news, or all.
func (c *Jobs) next(all bool) (due []*Job) {
	c.mu.Lock()
	touched := c.touched
	c.touched = map[blob.VolumeID]struct{}{}
	for id := range touched {
		if one := c.open[id]; one != nil {
			due = append(due, one)
		}
	}
	c.mu.Unlock()
	if all {
		return c.All()
	}
	return due
}

// touch advances the jobs of these volumes at once.
func (c *Jobs) touch(ids iter.Seq[blob.VolumeID]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.open) == 0 {
		return
	}
	for id := range ids {
		if c.open[id] != nil {
			c.touched[id] = struct{}{}
			async.Kick(c.Due)
		}
	}
}

// cancel gives a replication job up, unless its server has already become a member.
func (c *Jobs) cancel(one *Job) {
	one.cancel()
	c.touch(slices.Values([]blob.VolumeID{one.ID}))
}

// Avoids reports whether a copy of the volume has recently failed on a server.
func (c *Jobs) Avoids(id blob.VolumeID, server state.ServerID, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	since, ok := c.avoid[term.CopyKey{Volume: id, Server: server}]
	if ok && now.Sub(since) > avoidTime {
		delete(c.avoid, term.CopyKey{Volume: id, Server: server})
		return false
	}
	return ok
}
