package columns

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
)

// rebuild is wire.StepRebuild, wire.StepTwin and wire.StepClone.
func (w *Worker) rebuild(r *reader, c *wire.ColumnCommand, status *wire.ColumnStatus) (err error) {
	id := blob.VolumeID(c.ID)
	old, _ := w.node.Store.Volume(id)
	if old != nil {
		if done, err := checkReplaceable(old, c); done || err != nil {
			return err
		}
	}
	// The files on a disk that is out of service can't be deleted, so the new column need not cover them. The source of a clone is complete.
	if old != nil && old.Disabled().Err() == nil && c.Step != wire.StepClone {
		r.local = wire.ColumnSource{ID: c.ID, Server: w.node.Self.Name, Epoch: old.Column().Epoch, Former: true}
	}
	draft, err := w.beginDraft(c)
	if err != nil {
		return err
	}
	defer w.node.Store.CheckSpace()
	defer func() { err = errors.Join(err, draft.Close()) }()
	result, err := w.fill(draft, r, c, status)
	if err != nil {
		return err
	}
	v, err := w.node.Store.InstallColumn(id, draft, old)
	if err != nil {
		return err
	}
	w.edit(v, func(s *state) { s.lacking = result.Lacking })
	w.node.Log.Info("column rebuilt", "volume", id, "step", c.Step, "epoch", c.Column.Epoch, "bytes", v.SizeBytes(), "skipped", len(result.Skipped))
	return nil
}

func (w *Worker) beginDraft(c *wire.ColumnCommand) (*storage.Draft, error) {
	id, state := blob.VolumeID(c.ID), erasure.ColumnState{Column: stripe.Identity(c.Column), Phase: uint8(wire.ColumnClosed)}
	if c.Step == wire.StepRebuild {
		return w.node.Store.BeginDraft(id, c.Collection, state, c.Bytes, c.Reserve)
	}
	state.Phase = uint8(wire.ColumnFormer) // a delete would make the twins differ
	return w.node.Store.BeginTwin(id, c.Collection, state, blob.PlacementFromByte(c.Twins.Placement), time.Unix(c.Twins.Second, 0), c.Bytes)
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

// fill computes the fragments into a draft, and makes the draft durable.
func (w *Worker) fill(draft *storage.Draft, r *reader, c *wire.ColumnCommand, status *wire.ColumnStatus) (result stripe.Result, err error) {
	behind := vfs.WriteBehind{File: draft.File(), Runs: w.node.Runs(r.ctx, draft.Directory(), r.class), Cold: true}
	end, sum := int64(storage.SuperblockSize), crc32.New(crc32.MakeTable(crc32.Castagnoli))
	job := stripe.Job{ID: blob.VolumeID(c.ID), Column: c.Column, Sources: c.Sources, Local: r.local, Reader: r}
	job.Append = func(key blob.Key, f stripe.Fragment) (err error) {
		n, from, isTwin := needleOf(key, f), end, c.Step != wire.StepRebuild
		if isTwin {
			n.LastModified = c.Twins.Second
		}
		if end, err = draft.Append(n); err == nil && isTwin { // servers of different releases might write different bytes
			_, err = io.Copy(sum, io.NewSectionReader(draft.File(), from, end-from))
		}
		if err != nil {
			return err
		}
		return behind.Wrote(end)
	}
	switch c.Step {
	case wire.StepTwin:
		err = job.Twin()
	case wire.StepClone:
		err = job.Clone()
	default:
		result, err = job.Rebuild()
	}
	status.Sum = sum.Sum32()
	if err != nil {
		return result, errors.Join(err, behind.Wait())
	}
	if err := errors.Join(behind.Finish(end), r.ctx.Err()); err != nil {
		return result, err
	}
	return result, draft.Finish(result.Skipped)
}
