package shards

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/erasure"
	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/replica"
	"weed/volume/internal/core"
)

const (
	// answerWithin is how long an order waits for the end of its step, before it reports that the step still runs.
	answerWithin = 4 * time.Second
	// forgetAfter is how long a step outlives the last order for it. Its master has lost the leadership then, or has given up.
	forgetAfter = 30 * time.Second
	// namesEvery is how often the shard files are looked for. With many shards it is a thousand files per second on average.
	namesEvery = 5 * time.Second
	// maxBulk bounds the steps that read a whole shard or more at the same time, and so their memory. A server with more disks runs one
	// step for each disk.
	maxBulk = 2
	// fedPerBulk times as many shards may be built from feeds. Each takes 1 MiB, and a builder that waits makes the source read twice.
	fedPerBulk = 6
	// A step that has read nothing for stuckAfter, while a disk is out of service, may be stuck there. Up to maxStuck such steps do not count
	// for maxBulk, because the shards of that disk have to be rebuilt on other disks.
	stuckAfter, maxStuck = 5 * time.Second, 4 * maxBulk
	// maxPlans bounds the plans in memory. A master needs a plan only until the shards of its code are built.
	maxPlans = 256
)

// Worker runs the steps that masters order.
type Worker struct {
	node      *core.Node
	network   *Network
	limit     *pause.Pacer
	bulk, fed chan struct{}
	stuck     chan struct{}
	// Damaged is told of a volume whose plain copy has failed a check. The owner sets it before anything runs.
	Damaged func(blob.VolumeID)
	// IsLost reports whether no member has the record at an offset intact. The owner sets it, too.
	IsLost func(v *replica.Volume, offset int64) bool

	mu    sync.Mutex      // guards what follows
	ctx   context.Context // of steps; nil while the server does not run
	jobs  map[string]*job // by the text of their orders
	plans []*erasure.Feed // the latest last
	group sync.WaitGroup
}

// job is a step that runs, or whose result was not reported yet.
type job struct {
	*Worker
	order          wire.ErasureOrder
	ctx            context.Context
	expiry         *time.Timer
	bytes, givenUp atomic.Int64
	done           chan struct{}
	err            error // once done is closed
}

// NewWorker returns a worker that is not running yet. All its steps keep to limit.
func NewWorker(node *core.Node, network *Network, limit *pause.Pacer, disks int) *Worker {
	return &Worker{node: node, network: network, limit: limit, bulk: make(chan struct{}, max(maxBulk, disks)), stuck: make(chan struct{}, maxStuck),
		fed: make(chan struct{}, fedPerBulk*max(maxBulk, disks)), jobs: map[string]*job{}}
}

// Start lets steps run, and watches the names of the shard files, until ctx ends.
func (w *Worker) Start(ctx context.Context) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ctx = ctx
	w.group.Go(func() {
		for wait := namesEvery; pause.For(ctx, wait); {
			wait = max(namesEvery, time.Duration(w.node.Shelf.CheckNames())*time.Millisecond)
		}
	})
}

// Wait returns when no step runs, after the context of Start has ended.
func (w *Worker) Wait() {
	w.mu.Lock()
	w.ctx = nil
	clear(w.jobs)
	w.mu.Unlock()
	w.group.Wait()
}

// Request begins a step unless it runs already, and waits a few seconds for its result.
func (w *Worker) Request(order wire.ErasureOrder) wire.ErasureStatus {
	key := fmt.Sprintf("%#v", order)
	j := w.begin(key, order)
	if j == nil {
		return wire.ErasureStatus{Error: "the server is stopping"}
	}
	timer := time.NewTimer(answerWithin)
	defer timer.Stop()
	select {
	case <-timer.C:
		return wire.ErasureStatus{Running: true, Bytes: j.bytes.Load()}
	case <-j.done:
	}
	j.expiry.Stop()
	w.forget(key, j)
	status := wire.ErasureStatus{Bytes: j.bytes.Load(), GivenUp: j.givenUp.Load()}
	if j.err != nil {
		status.Error = j.err.Error()
	}
	return status
}

func (w *Worker) begin(key string, order wire.ErasureOrder) *job {
	w.mu.Lock()
	defer w.mu.Unlock()
	if j := w.jobs[key]; j != nil {
		j.expiry.Reset(forgetAfter)
		return j
	}
	if w.ctx == nil {
		return nil
	}
	ctx, cancel := context.WithCancel(w.ctx)
	j := &job{Worker: w, order: order, ctx: ctx, done: make(chan struct{})}
	j.expiry = time.AfterFunc(forgetAfter, func() {
		cancel()
		w.forget(key, j)
	})
	w.jobs[key] = j
	w.group.Go(func() {
		defer close(j.done)
		defer cancel()
		j.err = j.run()
	})
	return j
}

func (w *Worker) forget(key string, j *job) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.jobs[key] == j {
		delete(w.jobs, key)
	}
}

func (j *job) run() error {
	switch j.order.Step {
	case wire.StepPlan:
		return j.inBulk(j.plan)
	case wire.StepBuild:
		return j.inBulk(j.build)
	case wire.StepProve:
		return j.inBulk(j.prove)
	case wire.StepGiveUp, wire.StepGiveUpDamaged, wire.StepGiveUpUnknown:
		return j.inBulk(j.giveUp)
	case wire.StepUse:
		return j.use()
	case wire.StepSeed:
		return j.seed()
	case wire.StepDelete:
		return j.node.Shelf.Delete(j.shard())
	case wire.StepSuspect:
		j.node.Shelf.Suspect(j.shard())
		return nil
	}
	return fmt.Errorf("the step %.40q is unknown here: upgrade this server", j.order.Step)
}

func (j *job) inBulk(step func() error) error {
	slots := j.bulk
	if j.order.Fed {
		slots = j.fed
	}
	select {
	case slots <- struct{}{}:
	case <-j.ctx.Done():
		return j.ctx.Err()
	}
	result := make(chan error, 1)
	go func() { result <- step() }()
	look := time.NewTicker(stuckAfter)
	defer look.Stop()
	for slot := slots; ; {
		before := j.bytes.Load()
		select {
		case err := <-result:
			<-slot
			return err
		case <-look.C:
		}
		if slot == slots && j.bytes.Load() == before && j.node.AnyDiskOut() {
			select {
			case j.stuck <- struct{}{}:
				<-slot
				slot = j.stuck
			default:
			}
		}
	}
}

// advance is called before a step reads so many bytes.
func (j *job) advance(n int) error {
	j.bytes.Add(int64(n))
	return j.limit.Wait(j.ctx, n)
}

// advanceIn is advance for a step that reads a directory of this server.
func (j *job) advanceIn(dir string) func(n int) error {
	return func(n int) error {
		if err := j.advance(n); err != nil {
			return err
		}
		return j.node.Turn(j.ctx, dir, j.class(), n)
	}
}

func (j *job) class() iosched.Class {
	class, _ := iosched.ParseClass(j.order.Class) // masters up to 0.4.0 name no class
	return class
}

// peers returns the network of the step. With cold, holders read their disks and not their page caches.
func (j *job) peers(cold bool) patient { return patient{j.network, j.ctx, j.class(), cold} }

func (j *job) volumeID() blob.VolumeID { return blob.VolumeID(j.order.ID) }

func (j *job) shard() erasure.ShardID {
	return erasure.ShardID{Volume: j.volumeID(), Code: j.order.Code, Number: j.order.Number}
}
