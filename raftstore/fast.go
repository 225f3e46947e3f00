package raftstore

import (
	"sync/atomic"
	"time"
)

// Some members may be on SSDs, and the others on spinning disks: see Seat.Fast.

// FastHeir returns a voter on an SSD that has caught up, if this server leads from a slower disk. Otherwise it returns "".
func (s *Store) FastHeir() string {
	if s.cfg.Seat.Fast || !s.IsLeader() {
		return ""
	}
	for _, id := range s.office.fitHeirs() {
		if s.attendance.traitsOf(id).Fast && s.attendance.hasReached(id) {
			return id
		}
	}
	return ""
}

func (a *attendance) hasReached(id string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.progress[id].reached
}

// Brake returns how long a leader should wait before each proposal, so that the voters on slower disks keep up. It is 0 as a rule.
func (s *Store) Brake() time.Duration { return time.Duration(s.attendance.brake.pause.Load()) }

const (
	// brakeRounds is the number of roll calls for which a voter may be behind. A spinning disk needs that long for a burst.
	brakeRounds = 3
	// The pause doubles in each round in which such a voter has lost more ground, and halves when all voters have caught up.
	leastPause, mostPause = time.Millisecond, 256 * time.Millisecond
)

// A brake slows a majority on SSDs down to the pace of the other voters. Raft does not wait for a minority, which could then fall behind
// without a bound, and would be of no use when an SSD fails.
type brake struct {
	pause  atomic.Int64
	behind map[string]lag // by voter
}

type lag struct {
	entries uint64
	rounds  int
}

// adjust takes the entries that each slow voter lacks after a roll call. It omits voters that have caught up.
func (b *brake) adjust(lacking map[string]uint64) {
	behind, loses := map[string]lag{}, false
	for id, entries := range lacking {
		was := b.behind[id]
		behind[id] = lag{entries, was.rounds + 1}
		loses = loses || was.rounds >= brakeRounds && entries > was.entries
	}
	switch pause := time.Duration(b.pause.Load()); {
	case loses:
		b.pause.Store(int64(min(max(2*pause, leastPause), mostPause)))
	case len(behind) > 0:
	case pause > leastPause:
		b.pause.Store(int64(pause / 2))
	default:
		b.pause.Store(0)
	}
	b.behind = behind
}

// adjustBrake follows a roll call. A voter that is missing or troubled slows nobody down.
func (a *attendance) adjustBrake() {
	lacking := map[string]uint64{}
	if a.cfg.Seat.Fast && a.store.IsLeader() {
		for _, id := range a.store.office.fitHeirs() {
			if p := a.progress[id]; !p.reached && !a.heard[id].Fast {
				lacking[id] = p.goal - min(p.goal, p.position.lastIndex)
			}
		}
	}
	a.brake.adjust(lacking)
}
