package plan

import (
	"weed/internal/wire"
	"weed/master/state"
)

// A record never changes its volume. So a few old stripes would keep each set and its slots for ever, unless sets are filled again.

// reopenShare is the inverse of the share of its full size to which each column must have shrunk. A narrow set is closed early, when a disk
// returns. It may be larger, so that a disk that comes and goes leaves no small sets behind.
const reopenShare, narrowReopenShare = 10, 2

// Reopening returns the step that opens a closed set in the place of a new set, or nil. Its record follows its orders: a leader that fails
// in between leaves epochs above all promises, and the next leader records and closes those.
func (f *SetFacts) Reopening(w SetWish, scheme state.Scheme, narrow bool) *Step {
	share := int64(reopenShare)
	if narrow {
		share = narrowReopenShare
	}
	fits := func(position int) bool {
		r, on := f.Recorded(position), f.holder(position)
		return f.isSound(position) && r.Gaps.Skipped == 0 && r.Column.Phase == wire.ColumnClosed && !r.ReadOnly && takesColumn(on) && !on.Suspect &&
			int64(r.SizeBytes) <= on.Free.Volume/share && f.free(on).Takes(on.Free.Volume/shareOfFullSize) && f.Set.Columns[position].Target == ""
	}
	if !w.MayReopen(f.Set, scheme) || len(f.Reports) != len(f.Set.Columns) || f.count(fits) < len(f.Set.Columns) || f.IsMisplaced() {
		return nil
	}
	s := &Step{Action: RecordSet, Record: f.Set.In(state.Writable)}
	for position, c := range f.Set.Columns {
		o := orderFor(f.Recorded(position), wire.StepReopen, wire.ColumnClosed)
		c.Promised++
		c.Epoch, o.Next = c.Promised, c.Promised
		s.Record, s.Orders = s.Record.With(position, c), append(s.Orders, o)
	}
	return s
}

// MayReopen is the part of Reopening that the record alone decides.
func (w SetWish) MayReopen(s *state.Set, scheme state.Scheme) bool {
	return s.State == state.ReadOnly && s.Scheme == scheme && wishOf(s) == w
}
