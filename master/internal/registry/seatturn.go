package registry

import (
	"sync"
	"time"

	"weed/internal/wire"
)

// SeatTurn lets one machine at a time move a seat that works.
type SeatTurn struct {
	mu      sync.Mutex
	machine string
	until   time.Time
}

// Take gives a machine the turn, or extends its turn. A leader first waits until a turn of its predecessor has ended.
func (t *SeatTurn) Take(machine string, termBegan, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if now.Sub(termBegan) < wire.SeatTurnTime || t.machine != machine && now.Before(t.until) {
		return false
	}
	t.machine, t.until = machine, now.Add(wire.SeatTurnTime)
	return true
}
