package shell

import (
	"strings"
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

// The masters list the disk as ok in all cases, as they do just after its death.
func TestFailedReplacementIsNoRepetition(t *testing.T) {
	for refusal, repeated := range map[string]bool{
		"a:1: /d is in service: run disk.drain, mount the new disk, and repeat this command": true,
		"a:1: the old disk is still at /d: unmount it, and mount the new disk":               false,
		"a:1: connection refused": false,
	} {
		b := newPollBench(t, map[string][]string{"/disk/replace": {"409 " + refusal},
			wire.PathDisks: {`{"disks":[{"server":"a:1","machine":"m","dir":"/d","state":"ok"}]}`}})
		b.master.set(func() { b.master.others = `,{"Address":"a:2","Machine":"m"}` })
		err := b.Run(t.Context(), "disk.replace /d")
		if out := b.out.take(); (err == nil) != repeated || strings.Contains(out, "is in service already") != repeated {
			t.Errorf("after %q: %q, %v", refusal, out, err)
		}
	}
}
