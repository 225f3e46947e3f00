package erasure

import (
	"errors"
	"slices"

	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/state"
)

// action is the kind of a step.
type action uint8

const (
	write    action = iota // replace the volume's record
	compact                // compact all copies, which makes them plain
	send                   // send an order to a server
	relocate               // move the index from a member to a server with more space
	abandon                // forget the draft
)

// A step is one thing that the leader can do for a volume.
type step struct {
	action action
	doing  string // for operators
	turn   bool   // it counts against the volumes that are compacted or encoded at a time

	change state.ErasureChange // to write
	claims space.Claims        // the disk space that it takes

	keepBytes int64          // of garbage, that a compaction may leave
	server    state.ServerID // that gets the order, unless that is Fed
	order     wire.ErasureOrder
	begins    *draft // what a plan is for
	// confirm says that the order deletes a shard because of what the members report. The leader asks for fresh reports first.
	confirm bool
}

// parts returns the orders of a step, each with its server.
func (s *step) parts() []step {
	if !s.order.Fed {
		return []step{*s}
	}
	parts := slices.Repeat([]step{*s}, len(s.order.Holders))
	for number, holder := range s.order.Holders {
		parts[number].server, parts[number].order.Number = state.ServerID(holder), number
	}
	return parts
}

// partError is the first failure among the parts of a step.
type partError struct {
	error
	server state.ServerID
}

func (e *partError) Unwrap() error { return e.error }

// isAmong reports whether a decision has the same order about the same shard.
func (s *step) isAmong(steps []step) bool {
	return slices.ContainsFunc(steps, func(other step) bool { return other.attempt() == s.attempt() && other.order.Code == s.order.Code })
}

// attempt identifies a step, so that a step that keeps failing can wait while other steps go ahead.
type attempt struct {
	action action
	step   wire.ErasureStep
	server state.ServerID
	number int
	source bool
}

func (s *step) attempt() attempt {
	return attempt{s.action, s.order.Step, s.server, s.order.Number, s.order.Source != ""}
}

// A draft is a code that is being made, and is not on record yet. It is lost with the leader, and its shards are then deleted.
type draft struct {
	code          state.Code
	source        state.ServerID // the member that has the plan
	revision      uint64         // of the volume's record; any change of that record voids the draft
	built, proven bool
}

// move is an operator's request to move a shard.
type move struct {
	number int
	to     state.ServerID
}

// memory is what the leader remembers of a volume. Losing it costs only time.
type memory struct {
	draft *draft
	// compacted says that this leader has compacted the volume for the next draft. Without it, steady overwrites would cause
	// one compaction after the other.
	compacted bool
	// rewrites says that the last compaction has failed. The copies may differ in their garbage, so the next compaction keeps none.
	rewrites bool
	vacuum   bool // an operator has asked for a vacuum
	move     *move
	avoid    []state.ServerID // servers on which a build has failed lately; they are chosen last
}

// maxAvoided bounds memory.avoid.
const maxAvoided = 4

// note takes in the result of a step. A step that has failed may have taken effect all the same.
func (m *memory) note(s *step, err error) {
	if s.order.Step == wire.StepBuild && err != nil {
		failed := s.server
		if part, ok := errors.AsType[*partError](err); ok {
			failed = part.server
		}
		m.avoid = append(slices.Clone(m.avoid[max(0, len(m.avoid)+1-maxAvoided):]), failed)
		m.move = nil
	}
	switch {
	case s.action == compact:
		m.compacted, m.rewrites, m.vacuum = err == nil, err != nil, false
	case s.action == abandon:
		m.draft = nil
	case s.action == write && err == nil:
		m.draft = nil
		if m.move != nil && slices.Contains(s.change.Erasure.Code.Holders, m.move.to) || s.change.Erasure.Code.ID == 0 {
			m.move = nil
		}
	case s.begins != nil && err == nil:
		m.draft, m.compacted = s.begins, false
	case m.draft != nil && (s.order.Step == wire.StepBuild || s.order.Step == wire.StepProve):
		next := *m.draft
		next.built, next.proven = true, s.order.Step == wire.StepProve
		if m.draft = &next; err != nil {
			m.draft = nil // its shards are deleted, so that failed attempts don't fill the disks
		}
	}
}

// outlook is the result of a decision.
type outlook struct {
	steps []step // each is safe now; the most urgent comes first
	waits string // why something that is wanted is not done
	// unfit says that no scheme fits, which lasts until an operator acts. queued says that the volume only waits for its turn.
	unfit, queued bool
	// frees says that shards are to replace its plain copies. cramped says that it waits until other volumes have freed space.
	frees, cramped bool
	margin         int      // shards that may still be lost; negative if too many are lost
	missing        int      // shards of the recorded code that are not intact on a server that is up
	stuck          bool     // one of those has to be rebuilt, and no server can take it
	trouble        string   // what is the matter with those shards, and what helps
	missingOn      []string // the addresses of their holders
	// noPlace says why no server can take a shard. noSpace says that a member has no space for a compaction. Both need an operator.
	noPlace string
	noSpace bool
}

func names(servers []state.ServerID) []string {
	all := make([]string, len(servers))
	for i, name := range servers {
		all[i] = string(name)
	}
	return all
}
