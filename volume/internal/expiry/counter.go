package expiry

import (
	"context"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
	"weed/volume/internal/core"
)

const (
	// A disk is nearly full when less than this part of it is spare.
	tightShare = 20
	// After a count, a volume rests for so many times as long. In a full store blobs may expire all the time.
	restFactor = 10
	// requestWait is how long a command waits for its counts before it reports that they still run.
	requestWait = time.Second
)

// Config holds the settings of a Counter.
type Config struct {
	Pulse time.Duration    // how often it looks at the disks
	Now   func() time.Time // the clock by which blobs expire
}

// A Counter runs the counts of one server, one at a time on each disk.
type Counter struct {
	cfg  Config
	node *core.Node
	wake chan struct{} // capacity 1

	mu       sync.Mutex // guards what follows
	marks    marks
	last     map[blob.VolumeID]count
	asked    map[blob.VolumeID]bool // by an operator's vacuum
	counting map[int]blob.VolumeID  // by disk
	progress chan struct{}          // closed and replaced when a count ends
}

// count is the latest count of a volume, whether it has succeeded or not.
type count struct {
	asOf      time.Time // by Config.Now
	restUntil time.Time
}

// New returns a counter that is not running yet.
func New(cfg Config, node *core.Node) *Counter {
	return &Counter{cfg: cfg, node: node, wake: make(chan struct{}, 1), last: map[blob.VolumeID]count{}, asked: map[blob.VolumeID]bool{},
		counting: map[int]blob.VolumeID{}, progress: make(chan struct{})}
}

// Run counts until ctx ends.
func (c *Counter) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	saved := c.loadMarks()
	running.Go(func() { c.keepMarks(ctx, saved) })
	tick := time.NewTicker(c.cfg.Pulse)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-c.wake:
		}
		for disk, v := range c.next() {
			running.Go(func() { c.count(ctx, disk, v) })
		}
	}
}

// next returns a volume to count for each idle disk that has one, and marks those disks as busy.
func (c *Counter) next() map[int]*replica.Volume {
	volumes, disks, now := c.node.Store.Volumes(), c.node.Disks(), c.cfg.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	chosen, last, asked := map[int]*replica.Volume{}, map[blob.VolumeID]count{}, map[blob.VolumeID]bool{}
	for i := range volumes {
		status := &volumes[i]
		v, here := c.node.Store.Volume(status.ID)
		if !here {
			continue
		}
		c.marks.recall(v)
		if before, has := c.last[status.ID]; has {
			last[status.ID] = before
		}
		if c.asked[status.ID] {
			asked[status.ID] = true
		}
		needed := status.Directory < len(disks) && needsSpace(&disks[status.Directory], status) && time.Now().After(last[status.ID].restUntil)
		if c.counting[status.Directory] == 0 && (asked[status.ID] || needed && hasUncounted(v, now)) {
			chosen[status.Directory], c.counting[status.Directory] = v, status.ID
		}
	}
	c.last, c.asked = last, asked // without the volumes that are gone
	return chosen
}

// needsSpace reports whether writes may stop unless a volume shrinks.
func needsSpace(d *wire.Disk, v *storage.PlacedStatus) bool {
	return d.ShortBytes > 0 || d.SpareBytes < d.TotalBytes/tightShare || d.FreeSlots == 0 && v.ReadOnly&storage.CauseFull != 0
}

func hasUncounted(v *replica.Volume, asOf time.Time) bool {
	first, known := v.FirstExpiry()
	return known && !first.After(asOf)
}

func (c *Counter) count(ctx context.Context, disk int, v *replica.Volume) {
	asOf, began := c.cfg.Now(), time.Now()
	err := v.CountExpired(func(bytes int) error { return c.node.Turn(ctx, v.Directory(), iosched.Upkeep, bytes) })
	if err != nil && ctx.Err() == nil {
		c.node.Log.Warn("the expired blobs of a volume were not counted", "volume", v.ID(), "error", err)
	}
	c.node.Changed()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last[v.ID()] = count{asOf, time.Now().Add(max(restFactor*time.Since(began), c.cfg.Pulse))}
	delete(c.asked, v.ID())
	delete(c.counting, disk)
	close(c.progress)
	c.progress = make(chan struct{})
	c.kick()
}

func (c *Counter) kick() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Request counts the blobs that had expired at a time, in the volumes that this server leads. It waits up to requestWait. The caller repeats
// the returned command until that is no longer Running.
func (c *Counter) Request(order wire.CountExpired) wire.CountExpired {
	if order.AsOf.IsZero() {
		order.AsOf = c.cfg.Now()
	}
	timer := time.NewTimer(requestWait)
	defer timer.Stop()
	for {
		progress := c.ask(blob.VolumeID(order.ID), order.AsOf)
		if order.Running = progress != nil; !order.Running {
			return order
		}
		select {
		case <-progress:
		case <-timer.C:
			return order
		}
	}
}

// ask queues the counts that are missing, for one volume or with id 0 for all. It returns nil if there is nothing to wait for.
func (c *Counter) ask(id blob.VolumeID, asOf time.Time) (progress <-chan struct{}) {
	volumes := c.node.Store.Volumes()
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range volumes {
		status := &volumes[i]
		v, here := c.node.Store.Volume(status.ID)
		if !here || id != 0 && id != status.ID || !c.node.Leads(status.ID) || status.ReadOnly&storage.CauseDisk != 0 {
			continue
		}
		c.marks.recall(v)
		// A count that runs has reset the volume's first expiry, so the volume alone would look as if it were counted.
		if c.asked[status.ID] || c.counting[status.Directory] == status.ID || hasUncounted(v, asOf) && c.last[status.ID].asOf.Before(asOf) {
			c.asked[status.ID], progress = true, c.progress
			c.kick()
		}
	}
	return progress
}
