package shell

import (
	"testing"

	"weed/internal/wire"
)

// Scripts look for "failed: " and the reason, so nothing may come between the two.
func TestStateOfASpinningDisk(t *testing.T) {
	var d wire.ServerDisk
	d.State, d.Reason, d.Spins = "failed", "the disk does not respond", true
	if got, want := stateOfDisk(&d), "failed: the disk does not respond (spinning)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
