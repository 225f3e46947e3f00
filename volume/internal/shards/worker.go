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
	"weed/volume/internal/steps"
)

const (
	// namesEvery is how often the shard files are looked for. With many shards it is a thousand files per second on average.
	namesEvery = 5 * time.Second
	// maxPlans bounds the plans in memory. A master needs a plan only until the shards of its code are built.
	maxPlans = 256
)

// Worker runs the steps that masters order.
type Worker struct {
	node    *core.Node
	network *Network
	runner  *steps.Runner

	// Damaged is told of a volume whose plain copy has failed a check. The owner sets it before anything runs.
	Damaged func(blob.VolumeID)
	// IsLost reports whether no member has the record at an offset intact. The owner sets it, too.
	IsLost func(v *replica.Volume, offset int64) bool

	mu    sync.Mutex      // guards plans
	plans []*erasure.Feed // the latest last
}

// job is a step that runs.
type job struct {
	*Worker
	*steps.Step
	order   wire.ErasureOrder
	ctx     context.Context
	givenUp atomic.Int64
}

// NewWorker returns a worker whose steps run in runner.
func NewWorker(node *core.Node, network *Network, runner *steps.Runner) *Worker {
	return &Worker{node: node, network: network, runner: runner}
}

// WatchNames looks for the shard files until ctx ends.
func (w *Worker) WatchNames(ctx context.Context) {
	for wait := namesEvery; pause.For(ctx, wait); {
		wait = max(namesEvery, time.Duration(w.node.Shelf.CheckNames())*time.Millisecond)
	}
}

// Request begins a step unless it runs already, and waits a few seconds for its result.
func (w *Worker) Request(order wire.ErasureOrder) wire.ErasureStatus {
	status := steps.Request(w.runner, order, func(ctx context.Context, step *steps.Step) (int64, error) {
		j := &job{Worker: w, Step: step, order: order, ctx: ctx}
		err := j.run()
		return j.givenUp.Load(), err
	})
	return wire.ErasureStatus{Running: status.Running, Bytes: status.Bytes, GivenUp: status.Result, Error: status.Error}
}

func (j *job) run() error {
	switch j.order.Step {
	case wire.StepPlan:
		return j.InBulk(j.plan)
	case wire.StepBuild:
		if j.order.Fed {
			return j.InFeed(j.build)
		}
		return j.InBulk(j.build)
	case wire.StepProve:
		return j.InBulk(j.prove)
	case wire.StepGiveUp, wire.StepGiveUpDamaged, wire.StepGiveUpUnknown:
		return j.InBulk(j.giveUp)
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

// advanceIn is Advance for a step that reads a directory of this server.
func (j *job) advanceIn(dir string) func(n int) error {
	return func(n int) error {
		if err := j.Advance(n); err != nil {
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
