package columns

import (
	"cmp"
	"errors"
	"fmt"

	"weed/internal/blob"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
)

// rebuild is wire.StepRebuild, wire.StepTwin and wire.StepClone.
func (w *Worker) rebuild(r *reader, c *wire.ColumnCommand, status *wire.ColumnStatus) error {
	old, _ := w.node.Store.Volume(blob.VolumeID(c.ID))
	if old != nil {
		if done, err := checkReplaceable(old, c); done || err != nil {
			return err
		}
	}
	// The files on a disk that is out of service can't be deleted, so the new column need not cover them. The source of a clone is complete.
	if old != nil && old.Disabled().Err() == nil && c.Step != wire.StepClone {
		// A column that has just come back may still be open. A put after the listing of its keys would be acknowledged, and then be dropped.
		if err := old.Advance(wire.ColumnClosed); err != nil && old.Unwritable() == nil {
			return err
		}
		r.local = wire.ColumnSource{ID: c.ID, Server: w.node.Self.Name, Epoch: old.Column().Epoch, Former: true}
	}
	err := w.replace(old, r, c, status)
	if _, stays := errors.AsType[*stripe.IncompleteError](err); !stays || c.Step != wire.StepRebuild {
		return err
	}
	if failure := w.renew(old, r, c); failure != nil {
		return fmt.Errorf("%w. That column can't be used again either: %w", err, failure)
	}
	return nil
}

// renew makes an earlier column the result of a rebuild. Otherwise one damaged stripe would keep all others from their protection.
func (w *Worker) renew(old *replica.Volume, r *reader, c *wire.ColumnCommand) error {
	defer w.completing.Lock(old)()
	renewal, err := old.BeginRenewal()
	if err != nil {
		return err
	}
	job := r.job(old.ID(), c.Sources)
	defer r.appendTo(old, renewal, job)()
	result, err := job.Renew()
	if err := cmp.Or(err, r.Ctx.Err()); err != nil {
		return err
	}
	if err := w.node.Store.RenewColumn(renewal, c.Column.Epoch, result.Skipped); err != nil {
		return err
	}
	// Like an older snapshot, it may have deleted stripes, of which its next comparison tells the other columns.
	w.edit(old, func(s *state) { *s = state{lacking: result.Lacking, tending: s.tending} })
	w.node.Log.Info("column renewed", "volume", c.ID, "epoch", c.Column.Epoch, "bytes", old.SizeBytes(), "skipped", len(result.Skipped))
	return nil
}

// replace writes a new log, and serves it in the place of old, which may be nil.
func (w *Worker) replace(old *replica.Volume, r *reader, c *wire.ColumnCommand, status *wire.ColumnStatus) (err error) {
	id, log := blob.VolumeID(c.ID), &newLog{r: r, command: c}
	defer func() { err = errors.Join(err, log.close()) }()
	result, err := w.fill(log)
	if err == nil {
		status.Sum, err = log.finish(result.Skipped)
	}
	if err != nil {
		return err
	}
	v, err := w.node.Store.InstallColumn(id, log.files, old)
	if err != nil {
		return err
	}
	w.edit(v, func(s *state) { s.lacking = result.Lacking })
	w.node.Log.Info("column rebuilt", "volume", id, "step", c.Step, "epoch", c.Column.Epoch, "bytes", v.SizeBytes(), "skipped", len(result.Skipped))
	return nil
}

// checkReplaceable judges the volume that this server has under the id of a rebuild. done says that it is the result of the same command.
func checkReplaceable(old *replica.Volume, c *wire.ColumnCommand) (done bool, err error) {
	switch has := old.Column(); {
	case has.Set == 0 || has.Set != c.Column.Set || old.Collection() != c.Collection:
		return false, fmt.Errorf("volume %d: %w, and is no column of this set", c.ID, storage.ErrVolumeExists)
	case has.Epoch < c.Column.Epoch:
		return false, nil
	case c.Step == wire.StepRebuild && has.Epoch == c.Column.Epoch && has.Phase == wire.ColumnClosed && old.Unwritable() == nil:
		return true, nil
	default:
		return false, fmt.Errorf("volume %d: %w in epoch %d, so its rebuild needs a higher epoch", c.ID, storage.ErrVolumeExists, has.Epoch)
	}
}

// fill computes the fragments into a new log.
func (w *Worker) fill(log *newLog) (result stripe.Result, err error) {
	job := log.r.job(blob.VolumeID(log.command.ID), log.command.Sources)
	w.mu.Lock()
	job.Append, job.Obstacle = log.append, w.obstacles[job.ID]
	w.mu.Unlock()
	switch log.command.Step {
	case wire.StepTwin:
		err = job.Twin()
	case wire.StepClone:
		err = job.Clone()
	default:
		result, err = job.Rebuild()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if incomplete, ok := errors.AsType[*stripe.IncompleteError](err); ok { // the lists of the sources do not show each kind of damage
		w.obstacles[job.ID] = incomplete.Key
	} else if err == nil {
		delete(w.obstacles, job.ID)
	}
	return result, err
}
