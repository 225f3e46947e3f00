package leadership

import (
	"testing"

	"weed/internal/test/thin"
	"weed/master/state"
)

// The manual's way from one machine with -survive=2 to three machines. No scheme survives two of three machines.
func TestLoweredStoreGrowsToThreeMachines(t *testing.T) {
	thin.Omit(t)
	t.Parallel()
	s := newSimStore(t, 2, 80, equal(5, 8))
	s.fillTo(s.usable() / 12)
	s.record(state.Survive{Losses: 1, Changing: true, Former: s.PlacementFor(2)})
	s.rest()
	for _, machine := range []string{"m1", "m1", "m2", "m2"} {
		s.addDisk(machine, 8*terabyte)
	}
	s.rest()
	s.wantWhole()
	s.mu.Lock()
	defer s.mu.Unlock()
	for v := range s.Machine.View().Volumes() {
		if margin := s.marginOf(v, ""); margin[1] < 1 || v.Asked() != s.PlacementFor(1) {
			t.Errorf("volume %d has %s and the replication %s, and survives %d machines", v.ID, v.Coding().Code.Scheme, v.Asked(), margin[1])
		}
	}
}
