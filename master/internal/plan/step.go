package plan

import (
	"slices"

	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/state"
)

// Action is the kind of a step.
type Action uint8

// The steps for the log and its shards, and then the steps for the copies.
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
)

// IsForCopies reports to which of a unit's two groups an action belongs. Each group takes one step at a time.
func (a Action) IsForCopies() bool { return a >= Begin }

// IsCompaction reports whether a step compacts the copies.
func IsCompaction(s Step) bool { return s.Action == Compact }

// A Step is one thing that the leader can do for a volume.
type Step struct {
	Action Action
	Doing  string // for operators
	Turn   bool   // it counts against the volumes that are compacted or encoded at a time

	Change state.ErasureChange // to write
	Claims space.Claims        // the disk space that it takes

	KeepBytes int64          // of garbage, that a compaction may leave
	Server    state.ServerID // that gets the order, unless that is Fed
	Order     wire.ErasureOrder
	Begins    *Draft // what a plan is for
	// Confirm says that the order deletes a shard because of what the members report. The leader asks for fresh reports first.
	Confirm bool

	Need     *Need             // nil if it takes no capacity
	Transfer *Transfer         // to begin
	Copies   wire.ChangeCopies // to command
	Failure  error             // why the transfer is withdrawn or ends
	blames   bool              // the server of the new copy is avoided for a while
	starved  bool              // the copy that is withdrawn or deleted can't catch up on its full disk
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

// IsAmong reports whether a decision has the same order about the same shard.
func (s *Step) IsAmong(steps []Step) bool {
	return slices.ContainsFunc(steps, func(other Step) bool { return other.Attempt() == s.Attempt() && other.Order.Code == s.Order.Code })
}

// Attempt identifies a step, so that a step that keeps failing can wait while other steps go ahead.
type Attempt struct {
	Action Action
	Step   wire.ErasureStep
	Server state.ServerID
	Number int
	Source bool
}

// Attempt returns what identifies the step.
func (s *Step) Attempt() Attempt {
	return Attempt{s.Action, s.Order.Step, s.Server, s.Order.Number, s.Order.Source != ""}
}

func names(servers []state.ServerID) []string {
	all := make([]string, len(servers))
	for i, name := range servers {
		all[i] = string(name)
	}
	return all
}
