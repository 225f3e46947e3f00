package leadership

import (
	"errors"
	"fmt"
	"slices"
	"syscall"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/plan"
	"weed/master/state"
)

// This file gives the simulated volume servers columns, and their clients stripes. Columns count bytes, and have no keys: the simulator of
// package plan has those.

// A simSet is what clients have stored in a set.
type simSet struct {
	*state.Set        // as it was last assigned
	live       uint64 // bytes in each column
	stripes    uint64
	verified   map[uint32]bool // the ordinary volumes
}

func (c *simCopy) isColumn() bool { return c != nil && c.Column.Set != 0 }

// putStripe stores some bytes as a gateway does, and returns how many. It returns 0 if the gateway has to store copies.
func (s *simStore) putStripe(bytes int64) (stored int64, later bool) {
	var failed blob.VolumeID
	for range 2 {
		set, later := s.leader.Redundancy.Openings.Pick(plan.SetWish{Placement: s.DefaultPlacement()}, failed)
		if set == nil {
			return 0, later
		}
		if stored, failed = s.appendStripe(set, bytes); failed == 0 {
			break
		}
	}
	return stored, false
}

func (s *simStore) appendStripe(set *state.Set, bytes int64) (stored int64, failed blob.VolumeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var columns []*simCopy
	piece := uint64(bytes-1)/uint64(set.Scheme.Data) + 1
	for position, at := range set.Columns {
		d := s.byName[string(at.Holder)]
		c := d.copies[uint32(set.VolumeID(position))]
		if !d.up || c == nil || c.Column.Epoch != at.Epoch || c.Column.Phase != wire.ColumnOpen || d.infoOf(c, new(d.describe())).ReadOnly {
			return 0, set.VolumeID(position)
		}
		columns, piece = append(columns, c), min(piece, uint64(d.fullBytes()/8))
	}
	for _, c := range columns {
		c.SizeBytes, c.LogLength, c.FileCount = c.SizeBytes+piece, c.LogLength+piece, c.FileCount+1
	}
	truth := s.setOf(set.ID)
	truth.Set, truth.live, truth.stripes = set, truth.live+piece, truth.stripes+1
	stored = int64(piece) * int64(set.Scheme.Data)
	s.striped[set.Scheme.String()] += stored
	s.data, s.changes = s.data+stored, s.changes+1
	return stored, 0
}

// setOf needs s.mu, as does all that follows.
func (s *simStore) setOf(id uint64) *simSet {
	if s.sets[id] == nil {
		s.sets[id] = &simSet{verified: map[uint32]bool{}}
	}
	return s.sets[id]
}

// removeStripes deletes a share of each set.
func (s *simStore) removeStripes(share float64) {
	for set := range s.Machine.View().Sets() {
		truth := s.setOf(set.ID)
		gone := uint64(share * float64(truth.live))
		if truth.live -= gone; truth.live == 0 {
			truth.stripes = 0
		}
		for position, at := range set.Columns {
			if at.Ordinary {
				continue
			}
			if position < set.Scheme.Data {
				s.data -= int64(gone)
			}
			if c := s.byName[string(at.Holder)].copies[uint32(set.VolumeID(position))]; c != nil {
				c.DeletedByteCount, c.FileCount = c.DeletedByteCount+gone, truth.stripes
			}
		}
	}
}

func (d *simDisk) columnStep(o *wire.ColumnCommand, status *wire.ColumnStatus) error {
	s, c := d.store, d.copies[o.ID]
	isNamed := c.isColumn() && c.Column.Epoch == o.Column.Epoch
	switch {
	case o.Step == wire.StepRebuild && isNamed, o.Step == wire.StepDiscard && !isNamed:
	case o.Step == wire.StepRebuild, o.Step == wire.StepTwin, o.Step == wire.StepClone:
		return d.buildColumn(o)
	case o.Step == wire.StepVerify && c != nil:
		s.setOf(o.Column.Set).verified[o.ID] = true
	case !isNamed:
		return errors.New("another column")
	case o.Step == wire.StepClose:
		c.Column.Phase = max(c.Column.Phase, o.Column.Phase)
	case o.Step == wire.StepReopen:
		c.Column.Phase, c.Column.Epoch = wire.ColumnOpen, o.Next
	case o.Step == wire.StepComplete:
		status.Covered = slices.DeleteFunc(slices.Clone(o.Sources), func(from wire.ColumnSource) bool { return from.ID != o.ID })
	case o.Step == wire.StepRelease:
		c.Column = wire.Column{}
		d.adopt(wire.VolumeConfig{ID: o.ID, Epoch: o.Column.Epoch, Primary: o.Twins.Members[0], Members: o.Twins.Members})
	case o.Step == wire.StepDiscard:
		delete(d.copies, o.ID)
		s.checkDiscard(o)
	}
	return nil
}

func (d *simDisk) buildColumn(o *wire.ColumnCommand) error {
	s, truth, life := d.store, d.store.setOf(o.Column.Set), d.beat.Incarnation
	bytes := truth.live
	if err := d.takes(bytes, o.Reserve || o.Step != wire.StepRebuild); err != nil {
		return err
	}
	d.shardBytes += int64(bytes)
	if s.work(); d.beat.Incarnation != life {
		return syscall.ECONNRESET
	}
	d.shardBytes -= int64(bytes)
	heard := map[uint32]bool{}
	for _, from := range o.Sources {
		if on := s.byName[from.Server]; on.up && on.copies[from.ID] != nil && on.copies[from.ID].Column.Phase != wire.ColumnOpen {
			heard[from.ID] = true
		}
	}
	if len(heard) < int(o.Column.Data) && (o.Step != wire.StepClone || len(heard) == 0) || !d.up {
		return errors.New("too few closed columns respond")
	}
	if old := d.copies[o.ID]; old != nil && (!old.isColumn() || old.Column.Epoch > o.Column.Epoch) {
		return errors.New("another volume has that id")
	}
	d.copies[o.ID] = &simCopy{VolumeInfo: wire.VolumeInfo{ID: o.ID, Version: 3, Column: o.Column, SizeBytes: truth.live, LogLength: truth.live,
		FileCount: truth.stripes, ModifiedAtSecond: s.Now().Unix(), ReplicaPlacement: placementOf(blob.PlacementFromByte(o.Twins.Placement).String())}}
	s.arrived[o.ID]++
	return nil
}

// checkDiscard follows the deletion of a column. Its stripes must have another column there, or ordinary volumes that need no parity.
func (s *simStore) checkDiscard(o *wire.ColumnCommand) {
	truth, needed := s.setOf(o.Column.Set), []uint32{o.ID}
	if truth.live == 0 || slices.ContainsFunc(s.disks, func(d *simDisk) bool {
		return d.copies[o.ID].isColumn() && d.copies[o.ID].Column.Phase != wire.ColumnFormer && s.Machine.View().IsColumn(blob.VolumeID(o.ID))
	}) {
		return
	}
	if o.ID-o.Column.First >= uint32(o.Column.Data) {
		needed = nil
		for position := range uint32(o.Column.Data) {
			needed = append(needed, o.Column.First+position)
		}
	}
	for _, id := range needed {
		v, ok := s.Machine.Volume(blob.VolumeID(id))
		// The columns of a set without a record may return at any time, and no read can use them.
		if !ok || !truth.verified[id] || s.Machine.View().SetOf(v.ID) != nil && s.marginOf(v, "")[0] < v.Asked().Copies()-1 {
			s.t.Errorf("the column %d is deleted, although volume %d is not verified and redundant", o.ID, id)
		}
	}
}

// wholeSets returns an error unless each set with stripes has all its columns, or has dissolved, and no other column is left.
func (s *simStore) wholeSets() (err error) {
	view := s.Machine.View()
	for _, truth := range s.sets {
		for position := 0; truth.live > 0 && position < truth.Scheme.Data; position++ {
			if _, ok := s.VolumeOrColumn(truth.VolumeID(position)); !ok {
				err = errors.Join(err, fmt.Errorf("volume %d is gone with its stripes", truth.VolumeID(position)))
			}
		}
	}
	for set := range view.Sets() {
		for position, at := range set.Columns {
			d, id := s.byName[string(at.Holder)], uint32(set.VolumeID(position))
			if d == nil || !d.up || d.copies[id] == nil || d.copies[id].FileCount != s.setOf(set.ID).stripes || set.Scheme.Parity < s.Losses() {
				err = errors.Join(err, fmt.Errorf("the column %d of %s is not whole: %s", id, set.Scheme, s.leader.Redundancy.Doing(set.First)))
			}
		}
	}
	for _, d := range s.disks {
		for id, c := range d.copies {
			if d.up && c.isColumn() && (c.Column.Phase == wire.ColumnFormer || !view.IsColumn(blob.VolumeID(id))) {
				err = errors.Join(err, fmt.Errorf("%s still has the column %d", d.name, id))
			}
		}
	}
	return err
}
