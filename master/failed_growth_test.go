package master

import (
	"math"
	"testing"

	"weed/master/state"
)

// Any proposal of new volumes may fail, above all when the leader changes. The end of the ids is the simplest cause.
func TestFailedProposalClaimsNoVolume(t *testing.T) {
	if got := (state.VolumeIDRange{First: 1, Last: 0}).Len(); got != 0 {
		t.Fatalf("an empty block has %d ids, and the growth would claim them all", got)
	}
	f := start(t, nil)
	f.volumeServer("dc1", "r1", 8).beat(true)
	if _, err := state.Do(t.Context(), f.m.node.Store, state.RaiseVolumeID(math.MaxUint32-1)); err != nil {
		t.Fatal(err)
	}
	f.get("/vol/grow?count=2").want(t, 500, "has run out")
	f.get("/vol/grow?count=1").want(t, 200, `"count":1`)
}
