package vacuum

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/erasure"
	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
	"weed/storage/upkeep"
	"weed/volume/internal/core"
)

// vacuumWait is how long a command waits for the end of its compaction before it reports that the compaction still runs.
const vacuumWait = 5 * time.Second

// oldLogWait bounds how long a vacuum waits for the space of the old log to be freed.
const oldLogWait = 500 * time.Millisecond

// Compactor runs the requested compactions, one at a time on each disk.
type Compactor struct {
	cfg      Config
	node     *core.Node
	repairer Repairer
	wake     chan struct{} // capacity 1

	mu    sync.Mutex // guards what follows
	disks map[diskLock]*sync.Mutex
	queue []*compaction
	jobs  map[blob.VolumeID]*compaction // queued, running, or finished and not yet reported
}

// compaction is the compaction of one volume.
type compaction struct {
	id      blob.VolumeID
	follow  *storage.Origin   // what another copy has become, nil for a compaction of this server's choice
	survey  bool              // nothing is to be written
	order   wire.VacuumVolume // for the options of a compaction in place
	class   iosched.Class
	planned storage.Origin // once done is closed, of a survey
	freed   int64          // bytes by which the new log is shorter
	err     error          // once done is closed
	done    chan struct{}  // closed at the end
}

// is reports whether a compaction is the requested one.
func (v *compaction) is(follow *storage.Origin, survey bool) bool {
	return v.survey == survey && (v.follow == nil) == (follow == nil) && (follow == nil || *follow == *v.follow)
}

// Config holds the settings of a Compactor.
type Config struct {
	Limit *pause.Pacer     // of the bytes that are copied
	Pulse time.Duration    // how often it looks for hollow logs
	Now   func() time.Time // the clock by which blobs expire
}

// A Repairer repairs the damage that a compaction meets.
type Repairer interface {
	// Repair replaces the record where the damage begins with the record of another copy. The log is committed up to end.
	Repair(v *replica.Volume, d storage.Damage, end int64) error
}

// New returns a compactor that is not running yet.
func New(cfg Config, node *core.Node, repairer Repairer) *Compactor {
	return &Compactor{cfg: cfg, node: node, repairer: repairer, wake: make(chan struct{}, 1), disks: map[diskLock]*sync.Mutex{}, jobs: map[blob.VolumeID]*compaction{}}
}

// order returns the known compaction of a volume, even one with other options, or queues a new one.
func (c *Compactor) order(id blob.VolumeID, order wire.VacuumVolume) *compaction {
	c.mu.Lock()
	defer c.mu.Unlock()
	job := c.jobs[id]
	if job == nil {
		job = &compaction{id: id, follow: core.OriginOf(order.Follow), survey: order.Survey, order: order, done: make(chan struct{})}
		job.class, _ = iosched.ParseClass(order.Class)
		c.jobs[id] = job
		c.queue = append(c.queue, job)
		select {
		case c.wake <- struct{}{}:
		default:
		}
	}
	return job
}

// forget drops a compaction whose result was reported.
func (c *Compactor) forget(job *compaction) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.jobs[job.id] == job {
		delete(c.jobs, job.id)
	}
}

func (c *Compactor) next() *compaction {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.queue) == 0 {
		return nil
	}
	job := c.queue[0]
	c.queue = c.queue[1:]
	return job
}

// Run compacts the requested volumes until ctx ends.
func (c *Compactor) Run(ctx context.Context) {
	tick := time.NewTicker(c.cfg.Pulse)
	defer tick.Stop()
	var running sync.WaitGroup
	defer running.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			c.compactHollow(ctx)
		case <-c.wake:
		}
		for job := c.next(); job != nil; job = c.next() {
			running.Go(func() { c.runJob(ctx, job) })
		}
	}
}

// diskLock names a lock. Surveys take no space, and have their own lock. So a copy that only has to write its new origin does not wait
// for the reading of another volume.
type diskLock struct {
	dir    string
	survey bool
}

// diskOf returns the lock that a compaction or a survey of a volume holds.
func (c *Compactor) diskOf(id blob.VolumeID, survey bool) *sync.Mutex {
	key := diskLock{survey: survey}
	if v, ok := c.node.Store.Volume(id); ok {
		key.dir = v.Directory()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.disks[key] == nil {
		c.disks[key] = new(sync.Mutex)
	}
	return c.disks[key]
}

func (c *Compactor) runJob(ctx context.Context, job *compaction) {
	disk := c.diskOf(job.id, job.survey)
	disk.Lock()
	defer disk.Unlock()
	job.err = c.compactUnlessBroken(ctx, job)
	if job.err != nil {
		c.node.Log.Warn("a volume was not compacted", "volume", job.id, "error", job.err)
	} else if !job.survey {
		c.reclaimSpace(ctx, job.freed)
	}
	close(job.done)
	c.node.Changed()
}

// compactUnlessBroken gives a compaction up when its disk is taken out of service. The compaction may be stuck there, and a master
// waits for its result. Closing the store waits for it.
func (c *Compactor) compactUnlessBroken(ctx context.Context, job *compaction) error {
	v, err := c.node.Volume(job.id)
	if err != nil {
		return err
	}
	own, result := *job, make(chan error, 1)
	go func() { result <- c.compact(ctx, &own, v.Directory()) }()
	look := time.NewTicker(time.Second)
	defer look.Stop()
	for v.ReadOnly()&storage.CauseDisk == 0 {
		select {
		case err := <-result:
			job.planned, job.freed = own.planned, own.freed
			return err
		case <-look.C:
		}
	}
	return v.Unwritable()
}

// compactHollow compacts the logs that an interrupted compaction has left hollow. It does not wait for a master: a master
// vacuums no volume that lacks a copy, and no copy can be made of a hollow log.
func (c *Compactor) compactHollow(ctx context.Context) {
	for _, status := range c.node.Store.Volumes() {
		if v, ok := c.node.Store.Volume(status.ID); ok && c.isIdle(v.ID()) && v.HollowBelow() > 0 {
			c.runJob(ctx, &compaction{id: v.ID(), done: make(chan struct{})})
		}
	}
}

// isIdle reports whether no compaction runs on the disk of a volume. A compaction that runs may have made the log hollow itself.
func (c *Compactor) isIdle(id blob.VolumeID) bool {
	disk := c.diskOf(id, false)
	if !disk.TryLock() {
		return false
	}
	disk.Unlock()
	return true
}

// reclaimSpace has the collector close the old log, and waits until the disk has so many more bytes free. The wait is short:
// a reader may still hold the log, and others write. The next compaction then finds that space, and the master learns of it
// with this result.
func (c *Compactor) reclaimSpace(ctx context.Context, bytes int64) {
	free := func() (sum uint64) {
		for _, d := range c.node.Store.Directories() {
			sum += d.Usage.FreeBytes
		}
		return sum
	}
	before := free()
	runtime.GC()
	tick := time.NewTicker(oldLogWait / 100)
	defer tick.Stop()
	for range 100 {
		if free() >= before+uint64(bytes) {
			break
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
	c.node.Store.CheckSpace()
}

// maxRepairs bounds how often a compaction begins again after damage was repaired.
const maxRepairs = 8

// compact runs a compaction. Damage that it meets is repaired from another copy.
func (c *Compactor) compact(ctx context.Context, job *compaction, dir string) (err error) {
	options := upkeep.CompactOptions{AsOf: c.cfg.Now(), Follow: job.follow, InPlace: job.order.InPlace, KeepBytes: max(job.order.KeepBytes, 0),
		Records: job.order.Records, Turn: c.node.TurnsOf(ctx, dir, job.class), Runs: c.node.Runs(ctx, dir, job.class),
		Pace: func(n int) error { return c.cfg.Limit.Wait(ctx, n) }}
	for range maxRepairs {
		v, missing := c.node.Volume(job.id)
		switch {
		case missing != nil:
			return missing
		case job.survey:
			job.planned, err = v.Survey(options)
		default:
			var done upkeep.Compacted
			done, err = c.node.Store.Compact(v, options)
			job.freed = max(done.Before-done.After, 0)
		}
		var damage *storage.CorruptError
		switch {
		case errors.As(err, &damage):
			end, unsettled := c.node.SettledEnd(v)
			if unsettled != nil {
				return err
			}
			failed := c.repairer.Repair(v, storage.Damage{Offset: damage.Offset}, end)
			if failed == nil || errors.Is(failed, core.ErrGarbage) {
				continue
			}
			err = errors.Join(err, failed)
		case !errors.Is(err, storage.ErrCopiesDiffer) && !errors.Is(err, erasure.ErrLost):
			return err
		}
		if job.follow != nil {
			c.renew(v, err)
		}
		return err
	}
	return err
}

// renew discards a copy that can't be compacted like all others, and that none of them can repair. The copy is fetched from
// scratch. Two of the other copies were equal before the first was compacted.
func (c *Compactor) renew(v *replica.Volume, why error) {
	r := c.node.Store.Member(v.ID())
	others := c.node.OthersOf(v.ID())
	if r == nil || len(others) == 0 {
		return
	}
	for _, other := range others {
		var b [storage.SuperblockSize]byte
		if err := c.node.LogOf(other, v)(b[:], 0); !errors.Is(err, core.ErrGeneration) {
			return
		}
	}
	c.node.Log.Error("a copy of a volume is damaged, and no other copy can repair it: it is fetched again", "volume", v.ID(), "error", why)
	r.Renew(why)
}

// Request queues a compaction of a volume unless it is done already, and waits up to vacuumWait for the result.
func (c *Compactor) Request(v *replica.Volume, order wire.VacuumVolume) wire.VacuumStatus {
	status := wire.VacuumStatus{}
	follow := core.OriginOf(order.Follow)
	if follow == nil && v.Revision() == order.Revision || follow != nil && v.Origin() != *follow {
		job := c.order(v.ID(), order)
		timer := time.NewTimer(vacuumWait)
		defer timer.Stop()
		select {
		case <-job.done:
			c.forget(job)
			switch {
			case !job.is(follow, order.Survey): // another compaction was known, and this request has consumed its result
				status.Running = true
			case job.err != nil:
				status.Error = job.err.Error()
			case order.Survey:
				status.Planned, status.Records = core.WireOrigin(job.planned), v.SurveyedRecords(job.planned)
			}
		case <-timer.C:
			status.Running = true
		}
	}
	status.Origin = *core.WireOrigin(v.Origin())
	return status
}
