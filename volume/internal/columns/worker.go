// Package columns is a volume server's part in the repair of stripes. It runs the steps that the leading master commands, serves other
// columns as a source, and has each column repair its own fragments. The rules are in package stripe.
package columns

import (
	"context"
	"fmt"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/erasure/stripe"
	"weed/internal/http/httpx"
	"weed/internal/task/idlock"
	"weed/internal/wire"
	"weed/replica"
	"weed/replication"
	"weed/storage"
	"weed/volume/internal/core"
	"weed/volume/internal/steps"
)

// Damage is the list of damaged records, whose owner has them repaired.
type Damage interface {
	NoteDamaged(v *replica.Volume, key blob.Key) (isNew bool)
	NoteFound()
	NoteRepaired(v *replica.Volume, offset int64, changed bool)
	// DamagedKeys and CountDamaged do not touch the disk.
	DamagedKeys(v *replica.Volume) []blob.Key
	CountDamaged(v *replica.Volume) int
}

// Worker looks after the columns of one volume server.
type Worker struct {
	node   *core.Node
	runner *steps.Runner
	damage Damage
	pulse  time.Duration
	runs   runLoader

	completing idlock.Locks[*replica.Volume] // so that the skipped keys of an older comparison never replace newer ones

	mu        sync.Mutex // guards what follows
	states    map[*replica.Volume]*state
	obstacles map[blob.VolumeID]blob.Key // see stripe.Job.Obstacle
}

// NewWorker returns a worker that is not running yet. pulse is the heartbeat interval.
func NewWorker(node *core.Node, runner *steps.Runner, damage Damage, pulse time.Duration) *Worker {
	return &Worker{node: node, runner: runner, damage: damage, pulse: pulse, runs: runLoader{node: node, runner: runner},
		states: map[*replica.Volume]*state{}, obstacles: map[blob.VolumeID]blob.Key{}}
}

// Request serves wire.PathColumn.
func (w *Worker) Request(command wire.ColumnCommand) wire.ColumnStatus {
	status := steps.Request(w.runner, command, func(ctx context.Context, step *steps.Step) (wire.ColumnStatus, error) {
		defer w.node.Changed()
		return w.run(ctx, step, &command)
	})
	return wire.ColumnStatus{Running: status.Running, Bytes: status.Bytes, Error: status.Error, Covered: status.Result.Covered, Sum: status.Result.Sum}
}

func (w *Worker) run(ctx context.Context, step *steps.Step, c *wire.ColumnCommand) (status wire.ColumnStatus, err error) {
	name := nameOf(blob.VolumeID(c.ID), c.Column)
	class, _ := iosched.ParseClass(c.Class)
	r := w.newReader(ctx, c.Column, class)
	r.advance, r.command = step.Advance, *c
	r.Reach = func(s wire.ColumnSource, request func(string) error) error {
		return request(w.node.AddressOf(replication.Server(s.Server)))
	}
	switch c.Step {
	case wire.StepClose:
		return status, w.close(name, c.Column.Phase)
	case wire.StepDiscard:
		return status, w.discard(name)
	case wire.StepReopen:
		return status, w.reopen(name, c.Next)
	case wire.StepRelease:
		return status, w.release(name, c.Twins.Members)
	case wire.StepVerify:
		return status, step.InBulk(func() error { return w.verify(r, c) })
	case wire.StepRebuild, wire.StepTwin, wire.StepClone:
		err = step.InBulk(func() error { return w.rebuild(r, c, &status) })
		return status, err
	case wire.StepComplete:
		err = step.InBulk(func() error {
			v, err := w.find(name)
			if err != nil {
				return err
			}
			result, err := w.complete(v, r.jobFor(v, c.Sources), r)
			status.Covered = result.Covered
			return err
		})
		return status, err
	}
	return status, fmt.Errorf("the step %.40q is unknown here: upgrade this server", c.Step)
}

func (w *Worker) close(name Name, phase wire.ColumnPhase) error {
	if phase != wire.ColumnClosed && phase != wire.ColumnFormer {
		return fmt.Errorf("a column can't be closed into the phase %d", phase)
	}
	v, err := w.find(name)
	if err != nil {
		return err
	}
	return v.Advance(phase)
}

func (w *Worker) reopen(name Name, next uint64) error {
	v, err := w.find(name)
	if err != nil {
		return err
	}
	return v.ReopenColumn(name.Epoch, next)
}

func (w *Worker) discard(name Name) error {
	found, err := w.node.Store.DiscardColumn(name.ID, name.Set, name.Epoch)
	if found && err == nil {
		w.node.Log.Info("column deleted", "volume", name.ID, "epoch", name.Epoch)
	}
	return err
}

// jobFor returns a job for a column of this server, without its Append.
func (r *reader) jobFor(v *replica.Volume, sources []wire.ColumnSource) *stripe.Job {
	r.column = v.Column()
	r.local = wire.ColumnSource{ID: uint32(v.ID()), Server: r.w.node.Self.Name, Epoch: r.column.Epoch}
	return r.job(v.ID(), sources)
}

func needleOf(key blob.Key, f stripe.Fragment) *storage.Needle {
	return &storage.Needle{Key: key, Cookie: f.Cookie, Pairs: f.Pairs, Data: f.Data, LastModified: httpx.Date()}
}
