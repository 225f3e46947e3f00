package plan

import (
	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

// SetAction is the kind of a step for a set.
type SetAction uint8

// The actions.
const (
	RecordSet      SetAction = iota // replace the record
	RemoveSet                       // remove the record, if fresh reports after the orders still ask for that
	CloseColumn                     // move a column to a later phase
	RebuildColumn                   // promise an epoch, and have a server compute the column
	CompleteColumn                  // have a column compare its keys with the others
	DiscardColumn                   // delete a column that is not on record, if fresh reports still ask for that
)

// SetAttempt identifies a step for a set.
type SetAttempt struct {
	Action   SetAction
	Position int
	Server   state.ServerID
}

// A SetStep is one thing that the leader can do for a set. It writes the record, if there is one, and then sends the orders one by one.
type SetStep struct {
	SetAttempt
	Doing  string // for operators
	Record *state.Set
	Orders []ColumnOrder
	Need   *Need         // nil if it takes no capacity
	Work   wire.WorkKind // of a rebuild
}

// A ColumnOrder is a command for a volume server.
type ColumnOrder struct {
	Server state.ServerID
	wire.ColumnCommand
}

// Excludes reports whether two steps must not run at the same time. A change of the record may end a rebuild, so it does not wait for one.
func (a SetAttempt) Excludes(other SetAttempt) bool {
	return a == other || a.Action >= RebuildColumn && other.Action >= RebuildColumn && a.Position == other.Position
}

// IsObsolete reports whether a record, which may be nil, has no use for an order that is running.
func (o *ColumnOrder) IsObsolete(s *state.Set) bool {
	if s == nil || o.Step != wire.StepRebuild {
		return s == nil && o.Step != wire.StepDiscard
	}
	c := s.Columns[o.ID-o.Column.First]
	return c.Promised != o.Column.Epoch || c.Target == "" && c.Epoch != o.Column.Epoch
}

func orderFor(r *topology.Column, step wire.ColumnStep, phase wire.ColumnPhase) ColumnOrder {
	o := ColumnOrder{state.ServerID(r.Server), wire.ColumnCommand{Step: step, ID: r.ID, Collection: r.Collection, Column: r.Column}}
	o.Column.Phase = phase
	return o
}

// SetOutlook is the result of a decision on a set.
type SetOutlook struct {
	Steps   []SetStep // each is safe now
	Backlog []Backlog
	Margin  int // disks that may still be lost; negative if some stripes can't be read
	Missing int // columns that are not there, or have gaps
	Trouble wire.Diagnosis
	// Unchecked says that a column has come back, and has not been compared yet. Remembers says that the set's memory is still needed.
	Unchecked, Remembers bool
}

// IsAtRest reports whether the set needs no attention until something changes.
func (o *SetOutlook) IsAtRest() bool {
	return len(o.Steps)+len(o.Backlog)+o.Missing == 0 && !o.Unchecked && !o.Remembers
}
