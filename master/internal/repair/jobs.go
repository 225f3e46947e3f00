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

// Jobs are those of a term, one for each volume at most.
type Jobs struct {
	steps async.Flights[blob.VolumeID] // each replication job takes one step at a time
	Due   chan struct{}                // a send asks to go on at once

	mu      sync.Mutex
	open    map[blob.VolumeID]*Job
	touched map[blob.VolumeID]struct{}  // those about which something is new
	load    load                        // of the open ones
	failed  map[blob.VolumeID]failedJob // the last one of each volume, until somebody asks
	avoid   map[term.CopyKey]time.Time
	refused map[blob.VolumeID]string // why a volume can't be repaired now
}

type failedJob struct {
	from, to state.ServerID
	err      error
}

func newJobs() Jobs {
	return Jobs{Due: make(chan struct{}, 1), open: map[blob.VolumeID]*Job{}, touched: map[blob.VolumeID]struct{}{},
		load: load{of: map[state.ServerID]int{}}, failed: map[blob.VolumeID]failedJob{},
		avoid: map[term.CopyKey]time.Time{}, refused: map[blob.VolumeID]string{}}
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

// touch has those among some volumes that are being copied go on at once.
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

// give gives a replication job up, unless it has made its member already.
func (c *Jobs) give(one *Job) {
	one.give()
	c.touch(slices.Values([]blob.VolumeID{one.ID}))
}

// Avoids reports whether a server has failed with a copy of a volume lately.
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
