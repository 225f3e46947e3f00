package plan

import (
	"weed/internal/cluster/space"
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
	TwinColumn                      // promise an epoch, and have several servers copy a data column into twins
	ReleaseTwins                    // turn recorded twins into the copies of an ordinary volume
	VerifyVolume                    // have that volume read its fragments, and compare its keys with the set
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
	twins  state.Twins   // of TwinColumn
}

// A ColumnOrder is a command for a volume server.
type ColumnOrder struct {
	Server state.ServerID
	wire.ColumnCommand
}

// Excludes reports whether two steps must not run at the same time. A change of the record may end a rebuild, so it does not wait for one.
func (a SetAttempt) Excludes(other SetAttempt) bool {
	return a == other || a.Action == TwinColumn && other.Action == TwinColumn || a.Action >= RebuildColumn && other.Action >= RebuildColumn && a.Position == other.Position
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

// Claims returns the space that a step takes, or nil.
func (s *SetStep) Claims() (claims space.Claims) {
	for i := range s.Orders {
		if o := &s.Orders[i]; o.Builds() {
			if claims == nil {
				claims = space.Claims{}
			}
			claims.Add(string(o.Server), space.Claim{Takes: int64(o.Bytes)})
		}
	}
	return claims
}

func orderFor(r *topology.Column, step wire.ColumnStep, phase wire.ColumnPhase) ColumnOrder {
	o := ColumnOrder{state.ServerID(r.Server), wire.ColumnCommand{Step: step, ID: r.ID, Collection: r.Collection, Column: r.Column}}
	o.Column.Phase = phase
	return o
}

// SetOutlook is the result of a decision on a set.
type SetOutlook struct {
	Steps     []SetStep // each is safe now
	Backlog   []Backlog
	Margin    int // disks that may still be lost; negative if some stripes can't be read
	Missing   int // columns that are not there, or have gaps
	Trouble   wire.Diagnosis
	Leftovers []wire.Leftover
	// Unchecked says that a column has come back, and has not been compared yet. Remembers says that the set's memory is still needed.
	Unchecked, Remembers bool
	Stage                Stage
	FirstColumn          int  // the first position that is no ordinary volume, whose id names the set in reports
	Moves                bool // SetMemory.Move is still possible
}

// IsAtRest reports whether the set needs no attention until something changes.
func (o *SetOutlook) IsAtRest() bool {
	return len(o.Steps)+len(o.Backlog)+len(o.Leftovers)+o.Missing == 0 && !o.Unchecked && !o.Remembers
}
