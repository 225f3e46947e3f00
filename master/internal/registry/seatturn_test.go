package registry

import (
	"testing"
	"time"

	"weed/internal/wire"
)

func TestOneMachineAtATimeHasTheTurn(t *testing.T) {
	var turn SeatTurn
	began := time.Unix(1e9, 0)
	for _, c := range []struct {
		machine string
		turns   float64 // since the term began
		want    bool
	}{
		{"a", 0.9, false}, // the last leader may have given the turn to another machine
		{"a", 1, true},
		{"b", 1.5, false},
		{"a", 1.5, true},
		{"b", 2.4, false},
		{"b", 2.5, true},
		{"a", 2.6, false},
	} {
		if got := turn.Take(c.machine, began, began.Add(time.Duration(c.turns*float64(wire.SeatTurnTime)))); got != c.want {
			t.Errorf("%+v", c)
		}
	}
}
