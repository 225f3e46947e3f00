package plan

import (
	"cmp"
	"slices"

	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

// Action is the kind of a step.
type Action uint8

// The steps for the log and its shards, then for the copies, and then for a set.
const (
	Write   Action = iota // replace the volume's record
	Compact               // compact all copies, which makes them plain
	Send                  // send an order to a server
	Abandon               // forget the draft
	Vacuum                // compact a volume that is not sealed: package vacuum chooses these

	Begin           // a transfer
	End             // the transfer
	CreateCopy      // have a server create an empty copy
	Command         // have the primary add or drop a member, or hand over
	Withdraw        // have the primary stop filling a copy
	HandOver        // give a member that has returned its share of the primaries, and end the transfer
	Compare         // have the primary compare an orphan replica
	DeleteCopy      // that is no member
	TellPlacement   // have a member write the placement into its superblock
	SwitchPlacement // in the record
	FinishChange    // in the record

	RecordSet      // replace the record
	RemoveSet      // remove the record after the orders
	CloseColumn    // move a column to a later phase
	RebuildColumn  // promise an epoch, and have a server compute the column
	CompleteColumn // have a column compare its keys with the others
	DiscardColumn  // delete a column that is not on record
	TwinColumn     // promise an epoch, and have several servers copy a data column into twins
	ReleaseTwins   // turn recorded twins into the copies of an ordinary volume
	VerifyVolume   // have that volume read its fragments, and compare its keys with the set
)

// A Lane is the part of a unit that a step works on. So a long rebuild of a shard does not hold up a copy that returns.
type Lane uint8

// The lanes.
const (
	OfShards Lane = iota
	OfCopies
	OfColumns
	Lanes
)

// Lane returns the lane of an action.
func (a Action) Lane() Lane {
	switch {
	case a >= RecordSet:
		return OfColumns
	case a >= Begin:
		return OfCopies
	}
	return OfShards
}

// IsCompaction reports whether a step compacts the copies.
func IsCompaction(s Step) bool { return s.Action == Compact }

// A Step is one thing that the leader can do for a unit.
type Step struct {
	Action Action
	Doing  string // for operators
	Turn   bool   // it counts against the volumes that are compacted or encoded at a time

	Change state.ErasureChange // to write
	Claims space.Claims        // the disk space that it takes

	KeepBytes int64          // of garbage, that a compaction may leave
	Server    state.ServerID // that gets the order, unless that is Fed
	Order     wire.ErasureOrder
	Begins    *Draft           // what a plan is for
	Witnesses []state.ServerID // on whose reports a deletion rests. They have to report again first

	Need     *Need             // nil if it takes no capacity
	Transfer *Transfer         // to begin
	Copies   wire.ChangeCopies // to command
	Failure  error             // why the transfer is withdrawn or ends
	blames   bool              // the server of the new copy is avoided for a while
	starved  bool              // the copy that is withdrawn or deleted can't catch up on its full disk

	// A step for a set writes its record, if it has one, and then sends its orders one by one.
	Position int
	Record   *state.Set
	Orders   []ColumnOrder
	Work     wire.WorkKind
	Compared Comparison  // of CompleteColumn
	twins    state.Twins // of TwinColumn
	basis    *state.Set  // the record on which a deletion rests
}

// Deletes reports whether a step deletes a piece, or the record of a set.
func (s *Step) Deletes() bool {
	return s.Action == DeleteCopy || s.Action == DiscardColumn || s.Action == RemoveSet || s.Order.Step == wire.StepDelete
}

// Parts returns the orders of a step, each with its server.
func (s *Step) Parts() []Step {
	if !s.Order.Fed {
		return []Step{*s}
	}
	parts := slices.Repeat([]Step{*s}, len(s.Order.Holders))
	for number, holder := range s.Order.Holders {
		parts[number].Server, parts[number].Order.Number = state.ServerID(holder), number
	}
	return parts
}

// PartError is the first failure among the parts of a step.
type PartError struct {
	Err    error
	Server state.ServerID
}

func (e *PartError) Error() string { return e.Err.Error() }
func (e *PartError) Unwrap() error { return e.Err }

// IsAmong reports whether a decision has the same deletion.
func (s *Step) IsAmong(steps []Step) bool {
	return slices.ContainsFunc(steps, func(other Step) bool {
		return other.Attempt() == s.Attempt() && other.Order.Code == s.Order.Code && other.basis == s.basis
	})
}

// Attempt identifies a step, so that a step that keeps failing can wait while other steps go ahead.
type Attempt struct {
	Action Action
	Step   wire.ErasureStep
	Server state.ServerID
	Number int // of a shard, or the position of a column
	Source bool
}

// Attempt returns what identifies the step.
func (s *Step) Attempt() Attempt {
	return Attempt{s.Action, s.Order.Step, s.Server, cmp.Or(s.Position, s.Order.Number), s.Order.Source != ""}
}

func names(servers []state.ServerID) []string {
	all := make([]string, len(servers))
	for i, name := range servers {
		all[i] = string(name)
	}
	return all
}

// Excludes reports whether two steps of a unit must not run at the same time. Each lane of a volume takes one step at a time, and so does
// each column. A change of a set's record may end a rebuild, so it does not wait for one.
func (a Attempt) Excludes(other Attempt) bool {
	if a.Action.Lane() != OfColumns {
		return a.Action.Lane() == other.Action.Lane()
	}
	return a == other || a.Action == TwinColumn && other.Action == TwinColumn || min(a.Action, other.Action) >= RebuildColumn && a.Number == other.Number
}

// A ColumnOrder is a command for a volume server.
type ColumnOrder struct {
	Server state.ServerID
	wire.ColumnCommand
}

// IsObsolete reports whether a record, which may be nil, has no use for an order that is running.
func (o *ColumnOrder) IsObsolete(s *state.Set) bool {
	if s == nil || !o.Builds() {
		return s == nil && o.Step != wire.StepDiscard
	}
	c := s.Columns[o.ID-o.Column.First]
	return c.Ordinary || c.Promised != o.Column.Epoch || o.Step == wire.StepRebuild && c.Target == "" && c.Epoch != o.Column.Epoch
}

// Builds reports whether an order writes a new log.
func (o *ColumnOrder) Builds() bool {
	return o.Step == wire.StepRebuild || o.Step == wire.StepTwin || o.Step == wire.StepClone
}

func orderFor(r *topology.Column, step wire.ColumnStep, phase wire.ColumnPhase) ColumnOrder {
	o := ColumnOrder{state.ServerID(r.Server), wire.ColumnCommand{Step: step, ID: r.ID, Collection: r.Collection, Column: r.Column}}
	o.Column.Phase = phase
	return o
}
