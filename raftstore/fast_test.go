package raftstore

import (
	"testing"
	"time"
)

func TestBrakeFollowsTheSlowVoter(t *testing.T) {
	var b brake
	after := func(lacking ...uint64) time.Duration {
		for _, entries := range lacking {
			round := map[string]uint64{}
			if entries > 0 {
				round["slow"] = entries
			}
			b.adjust(round)
		}
		return time.Duration(b.pause.Load())
	}
	for _, c := range []struct {
		what      string
		got, want time.Duration
	}{
		{"a burst", after(10, 20, 30, 0), 0},
		{"the voter loses ground", after(10, 20, 30, 40, 50, 60), 4 * leastPause},
		{"it gains ground", after(50, 40), 4 * leastPause},
		{"it never keeps up", after(41, 42, 43, 44, 45, 46, 47, 48, 49), mostPause},
		{"it has caught up", after(0), mostPause / 2},
		{"it stays caught up", after(0, 0, 0, 0, 0, 0, 0, 0), 0},
	} {
		if c.got != c.want {
			t.Errorf("%s: %v, want %v", c.what, c.got, c.want)
		}
	}
}
