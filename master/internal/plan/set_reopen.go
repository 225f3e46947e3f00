package plan

import (
	"fmt"

	"weed/internal/wire"
	"weed/master/state"
)

// A record never changes its volume. So a few old stripes would keep each set and its slots for ever, unless sets are filled again.

// reopenShare is the inverse of the share of its full size to which each column must have shrunk.
const reopenShare = 10

// Reopening returns the step that opens a closed set in the place of a new set, or nil. Its record follows its orders: a leader that fails
// in between leaves epochs above all promises, and the next leader records and closes those.
func (f *SetFacts) Reopening(w SetWish, scheme state.Scheme) *Step {
	fits := func(position int) bool {
		r, on := f.Recorded(position), f.holder(position)
		return f.isSound(position) && r.Gaps.Skipped == 0 && r.Column.Phase == wire.ColumnClosed && !r.ReadOnly && takesColumn(on) &&
			int64(r.SizeBytes) <= on.Free.Volume/reopenShare && f.free(on).Takes(on.Free.Volume/shareOfFullSize) && f.Set.Columns[position].Target == ""
	}
	if !w.MayReopen(f.Set, scheme) || len(f.Reports) != len(f.Set.Columns) || f.count(fits) < len(f.Set.Columns) || f.IsMisplaced() {
		return nil
	}
	s := &Step{Record: f.Set.In(state.Writable)}
	for position, c := range f.Set.Columns {
		o := orderFor(f.Recorded(position), wire.StepReopen, wire.ColumnClosed)
		c.Promised++
		c.Epoch, o.Next = c.Promised, c.Promised
		s.Record, s.Orders = s.Record.With(position, c), append(s.Orders, o)
	}
	return s
}

// MayReopen is the part of Reopening that the record alone decides. s may be nil.
func (w SetWish) MayReopen(s *state.Set, scheme state.Scheme) bool {
	return s != nil && s.State == state.ReadOnly && s.Scheme == scheme && (SetWish{s.Collection, s.Placement}) == w
}

// NoDisksError says that a new set of a scheme is wanted, and has no place. A closed set may still be reopened, because it needs no slots.
type NoDisksError struct{ Scheme state.Scheme }

func (e NoDisksError) Error() string {
	return fmt.Sprintf("%s needs %d disks that are up and upgraded, with free space and several free slots", e.Scheme, e.Scheme.Shards())
}
