package plan

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"weed/internal/erasure"
	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
	"weed/topology"
)

// A Draft is a code that is being made, and is not on record yet. It is lost with the leader, and its shards are then deleted.
type Draft struct {
	code          state.Code
	source        state.ServerID // the member that has the plan
	revision      uint64         // of the volume's record; any change of that record voids the draft
	built, proven bool
}

// Move marks a shard, or the column at a position, as leaving for a server.
type Move struct {
	Number int
	To     state.ServerID
}

// Memory is what the leader remembers of a unit. Losing it costs only time.
type Memory struct {
	Draft *Draft
	// compacted says that this leader has compacted the volume for the next draft. Without it, steady overwrites would cause
	// one compaction after the other.
	compacted bool
	// rewrites says that the last compaction has failed. The copies may differ in their garbage, so the next compaction keeps none.
	rewrites bool
	Vacuum   bool // an operator has asked for a vacuum
	Move     *Move
	failed   place.Failures
	failures int // of shards

	Transfer Transfer
	Notes    map[state.ServerID]Note
	overdue  bool // a starved copy was deleted, and is replaced without the repair delay
	// leftRack has too few servers for the copies that belong together, so all copies leave it. A rule that followed from the records
	// alone would also move data whenever an operator renames a rack.
	leftRack place.Site

	compared map[int]Comparison      // by position
	twinned  *Step                   // the TwinColumn that has succeeded, until its twins are on record
	verified [erasure.MaxShards]bool // by position
	GivenUp  []uint64                // the random ids of the sets whose leftovers an operator has given up
}

// Note takes in the result of a step that is not for the copies. A step that has failed may have taken effect all the same.
func (m *Memory) Note(s *Step, err error) {
	if err != nil && (s.Order.Step == wire.StepBuild || s.Action == RebuildColumn || s.Action == TwinColumn) {
		failed := s.Server
		if part, ok := errors.AsType[*PartError](err); ok {
			failed = part.Server
		}
		m.failed, m.failures, m.Move = m.failed.With(failed), m.failures+1, nil
	}
	if m.twinned != nil && s.Action >= RebuildColumn && s.Position == m.twinned.Position { // such a step may lead to the deletion of a twin
		m.twinned = nil
	}
	switch {
	case s.Action == RebuildColumn:
		m.Move = nil
	case s.Action == TwinColumn && err == nil:
		m.twinned = s
	case s.Action == VerifyVolume:
		m.verified[s.Position] = err == nil
	case s.Action == CompleteColumn && err == nil:
		all := map[int]Comparison{} // earlier facts keep their map
		maps.Copy(all, m.compared)
		// A column has come or gone since those comparisons. It may have given fragments to this column, even if it is gone again.
		maps.DeleteFunc(all, func(_ int, other Comparison) bool {
			return !other.began.After(s.Compared.began) && !slices.Equal(other.among, s.Compared.among)
		})
		all[s.Position], m.compared = s.Compared, all
	case s.Action == Compact:
		m.compacted, m.rewrites, m.Vacuum = err == nil, err != nil, false
	case s.Action == Abandon:
		m.Draft = nil
	case s.Action == Write && err == nil:
		m.Draft = nil
		if m.Move != nil && slices.Contains(s.Change.Erasure.Code.Holders, m.Move.To) || s.Change.Erasure.Code.ID == 0 {
			m.Move = nil
		}
	case s.Begins != nil && err == nil:
		m.Draft, m.compacted = s.Begins, false
	case m.Draft != nil && (s.Order.Step == wire.StepBuild || s.Order.Step == wire.StepProve):
		next := *m.Draft
		next.built, next.proven = true, s.Order.Step == wire.StepProve
		if m.Draft = &next; err != nil {
			m.Draft = nil // its shards are deleted, so that failed attempts don't fill the disks
		}
	}
}

// Avoids reports whether a new piece has failed on a server lately.
func (m *Memory) Avoids(name state.ServerID) bool { return m.failed[name] > 0 }

// A Note is what the leader remembers of the copy on one server.
type Note struct {
	Finding
	failed  time.Time // of a transfer to that server
	starved time.Time // when the copy was last unable to catch up on its full disk
}

// edit changes a note. Earlier facts keep their map.
func (m *Memory) edit(name state.ServerID, change func(*Note)) {
	n, all := m.Notes[name], map[state.ServerID]Note{}
	maps.Copy(all, m.Notes)
	if change(&n); n == (Note{}) {
		delete(all, name)
	} else {
		all[name] = n
	}
	m.Notes = all
}

// NoteFinding keeps the result of a comparison. A comparison that has failed, or was slow, does not undo what is known of the same files.
func (m *Memory) NoteFinding(name state.ServerID, found Finding) {
	m.edit(name, func(n *Note) {
		if n.Of.extent == found.Of.extent {
			if found.Reclaimed = found.Reclaimed || n.Reclaimed; found.Verdict == "" && n.whyKept() != nil {
				found.Verdict = n.Verdict
			}
			found.GivenUp = (found.GivenUp || n.GivenUp) && found.isUnrelated()
		}
		if n.Finding = found; found.Reclaimed {
			n.Verdict = wire.OrphanUnproven
		}
	})
}

// NoteCopies takes in the result of a step for the copies. It returns true if the transfer is over.
func (m *Memory) NoteCopies(s *Step, err error, now time.Time) (over bool) {
	t := &m.Transfer
	if err != nil && (s.Action == Command || s.Server != "" && (s.Server == t.To || s.Server == t.From)) {
		t.Doing = err.Error()
	}
	if s.blames {
		m.edit(t.To, func(n *Note) { n.failed = now })
	}
	switch s.Action {
	case Begin:
		*t, m.leftRack = *s.Transfer, cmp.Or(s.Transfer.leftRack, m.leftRack)
	case End, HandOver:
		t.Failure = s.Failure
		return true
	case Compare:
		t.Compared = t.Compared || s.Server == t.To && err == nil
	case Withdraw:
		if t.Withdrawn, t.Failure = true, s.Failure; s.Failure != nil {
			m.failed = m.failed.With(t.To)
		}
		if s.starved {
			m.edit(t.To, func(n *Note) { n.starved = now })
		}
		return err != nil // the primary may go on, so the copy stays
	case DeleteCopy:
		if s.starved && err == nil { // its note may be gone already, because the server reports at once
			m.overdue = true
			m.edit(s.Server, func(n *Note) { *n = Note{} })
		}
		return s.Server == t.To
	}
	return false
}

// Tidy removes from the memory what no longer holds. working says that a step for the shards is in progress.
func (f *Facts) Tidy(working bool) {
	m, code := &f.Memory, f.Volume.Coding().Code
	if !working {
		m.Vacuum = m.Vacuum && code.ID != 0
		if m.Move != nil {
			if bytes, _, _ := f.MoveShard(*m.Move); bytes == 0 {
				m.Move = nil
			}
		}
	}
	if f.Volume == nil {
		m.Notes, m.overdue, m.leftRack = nil, false, place.Site{}
		return
	}
	m.overdue = m.overdue && f.lacksMember()
	// The move is also over if the repair has ended in the old rack after all, because the lost server came back.
	if m.leftRack != (place.Site{}) && (f.Volume.Change.Pending() || !f.lacksMember() && topology.Fits(f.Volume.Placement, f.locations(""))) {
		m.leftRack = place.Site{}
	}
	for name := range m.Notes {
		m.edit(name, func(n *Note) {
			o := f.OrphanOn(name)
			if o == nil && (n.Verdict != wire.OrphanAhead || f.Server(name).Presence >= place.Unknown) { // the volume still lacks the records of a server that is down
				n.Finding = Finding{}
			}
			if o == nil || !f.isOnFullDisk(o) {
				n.starved = time.Time{}
			}
			if !f.hasFailedOn(name) {
				n.failed = time.Time{}
			}
		})
	}
}

// IsEmpty reports whether the memory has nothing that must outlast a unit's rest.
func (m *Memory) IsEmpty() bool {
	return m.Draft == nil && m.Move == nil && !m.Vacuum && !m.Transfer.IsOpen() && len(m.Notes) == 0 && m.leftRack == place.Site{}
}
