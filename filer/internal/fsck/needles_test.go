package fsck

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weed/client"
	"weed/internal/task/pause"
)

// TestGroupVolumes cuts volumes into groups.
func TestGroupVolumes(t *testing.T) {
	var volumes []client.Volume
	for i, n := range []uint64{5, 5, 25, 0, 9, 10} {
		volumes = append(volumes, client.Volume{ID: uint32(i + 1), Copies: []client.VolumeCopy{{FileCount: n}, {FileCount: 99, Stray: true}}})
	}
	var b bytes.Buffer
	for _, g := range groupVolumes(volumes, 10) {
		for _, v := range g.volumes {
			fmt.Fprintf(&b, "%d ", v.ID)
		}
		fmt.Fprintf(&b, "%d/%d;", g.part, g.parts)
	}
	if got := b.String(); got != "1 2 4 0/1;5 0/1;6 0/1;3 0/3;3 1/3;3 2/3;" {
		t.Error(got)
	}
	if g := groupVolumes(nil, 10); len(g) != 1 {
		t.Errorf("%+v", g)
	}
}

func TestLostVolumesShareOneWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := &Run{checker: &Checker{}, began: time.Now()}
		wait := func(volumes int, hasNoCopy bool) time.Duration {
			began := time.Now()
			for range volumes {
				for round := 1; round < listRounds; round++ {
					pause.For(t.Context(), v.pauseAfter(round, hasNoCopy))
				}
			}
			return time.Since(began)
		}
		if lost, failing := wait(700, true), wait(2, false); lost != 7*time.Second || failing != 14*time.Second {
			t.Errorf("700 lost volumes take %v, and two whose servers fail take %v", lost, failing)
		}
	})
}
