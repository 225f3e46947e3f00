package state

import (
	"encoding/binary"

	"weed/internal/blob"
)

// Change is the latest change of a volume's placement. It is zero for a volume whose placement was never changed.
//
// It stays on record when it is finished. A copy that was away may have any earlier placement in its superblock, and is still
// a copy of this volume.
type Change struct {
	Wanted blob.Placement
	Since  uint64 // the epoch in which it was requested
	Until  uint64 // the epoch in which it was finished, 0 while it is pending
}

// Exists reports whether the placement was ever changed, or is being changed.
func (c Change) Exists() bool { return c.Since != 0 }

// Pending reports whether the change is not finished.
func (c Change) Pending() bool { return c.Since != 0 && c.Until == 0 }

// Wanted returns the placement that the volume has, or is about to get.
func (v *Volume) Wanted() blob.Placement {
	if v.Change.Exists() {
		return v.Change.Wanted
	}
	return v.Placement
}

// Matches reports whether a copy of a layout can be a copy of this volume. Each copy has its own disk version.
func (v *Volume) Matches(l Layout) bool {
	return l.Collection == v.Collection && l.TTL == v.TTL && (l.Placement == v.Placement || v.Change.Exists())
}

// Step is one of the three steps of a Change.
type Step uint8

const (
	// Request makes a placement the wanted one, in any epoch. It replaces a change that is pending.
	Request Step = iota + 1
	// Switch gives the volume the wanted placement, and the next epoch with the same group. Members learn the number of copies
	// with an epoch, so each epoch has one placement.
	Switch
	// Finish ends the change, after the Switch.
	Finish
)

// PlacementStep asks for one step towards a placement.
type PlacementStep struct {
	ID        blob.VolumeID
	Epoch     uint64
	Step      Step
	Placement blob.Placement
}

// ChangePlacements takes one step for each volume that is Writable or ReadOnly. Switch and Finish need the given epoch, and a
// pending change to the given placement. A repetition changes nothing.
//
// Outcomes: *ConflictError, ErrNoVolume, ErrRemoved.
func ChangePlacements(steps []PlacementStep) Command[[]Outcome] {
	b := binary.BigEndian.AppendUint32(head(kindChangePlacements, 4+14*len(steps)), uint32(len(steps)))
	for _, s := range steps {
		b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(b, uint32(s.ID)), s.Epoch)
		b = append(b, byte(s.Step), s.Placement.Byte())
	}
	return Command[[]Outcome]{b}
}

type changePlacements struct{ steps []PlacementStep }

func (f *fields) placementStep() PlacementStep {
	s := PlacementStep{ID: f.volumeID(), Epoch: f.epoch(MaxEpoch - 1), Step: Step(f.u8()), Placement: blob.PlacementFromByte(f.u8())}
	if s.Step < Request || s.Step > Finish {
		f.fail("step %d", s.Step)
	}
	return s
}

func (op changePlacements) apply(m *Machine) any { return outcomes(op.steps, m.changePlacement) }

func (m *Machine) changePlacement(s *PlacementStep) (*Volume, error) {
	v, err := m.live.volume(s.ID)
	if err != nil {
		return nil, err
	}
	next := *v
	wanted := v.Change.Exists() && v.Change.Wanted == s.Placement
	switch {
	case v.State != Writable && v.State != ReadOnly:
		return conflict(v)
	case wanted && (s.Step == Request || !v.Change.Pending() || s.Step == Switch && v.Placement == s.Placement):
		return v, nil
	case s.Step == Request:
		next.request(s.Placement)
		if e := v.Coding(); e.Revision > 0 { // shards that are being made may not suit the new placement
			e.Revision, e.Raised, e.Before = e.Revision+1, false, blob.Placement{}
			next.Erasure = &e
		}
	case !wanted || v.Epoch != s.Epoch:
		return conflict(v)
	case s.Step == Switch:
		next.Placement, next.Epoch = s.Placement, v.Epoch+1
	case v.Placement != s.Placement:
		return conflict(v)
	default:
		next.Change.Until = v.Epoch
	}
	return m.put(v, &next), nil
}

// request makes a placement the wanted one, in a record that is not in force yet.
func (v *Volume) request(p blob.Placement) {
	if v.Change.Pending() {
		v.Change.Wanted = p // Since stays: the earlier request may have left copies to be deleted
	} else {
		v.Change = Change{Wanted: p, Since: v.Epoch}
	}
}

// HasChanges reports whether any volume has a Change. If so, all masters know ChangePlacements.
func (m *Machine) HasChanges() bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.live.changes > 0
}

// countChange adds a volume to the count of those with a Change, or with -1 takes it off. v may be nil.
func (r *records) countChange(v *Volume, sign int) {
	if v != nil && v.Change.Exists() {
		r.changes += sign
	}
}

// changeBytes is the length of a Change in a snapshot.
const changeBytes = 4 + 1 + 8 + 8

// changes writes the section of the volumes that have a Change.
func (w *snapshotWriter) changes(r *records) {
	if r.changes == 0 {
		return
	}
	for v := range eachVolume(r.volumes) {
		if c := v.Change; c.Exists() {
			b := append(binary.BigEndian.AppendUint32(w.block(sectionChanges), uint32(v.ID)), c.Wanted.Byte())
			w.record(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, c.Since), c.Until))
		}
	}
}

func (r *restoration) change(f *fields) {
	id := f.volumeID()
	c := Change{Wanted: blob.PlacementFromByte(f.u8()), Since: f.epoch(MaxEpoch), Until: f.u64()}
	v := find(r.live.volumes, id)
	switch {
	case f.err != nil:
	case v == nil || id <= r.lastChanged:
		f.fail("change of volume %d is out of order, or has no volume", id)
	case c.Since > v.Epoch || !c.Pending() && (c.Until < c.Since || c.Until > v.Epoch || c.Wanted != v.Placement):
		f.fail("change %+v does not fit volume %d", c, id)
	default:
		next := *v
		next.Change, r.lastChanged = c, id
		r.live.put(v, &next)
	}
}
