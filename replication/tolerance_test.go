package replication

import (
	"testing"
	"time"
)

func TestServerThatStoodStillGivesMembersTime(t *testing.T) {
	const ms = time.Millisecond
	l, now := NewLeases(1, Times{Lease: 3000 * ms}, ms), ms
	for i, step := range []struct{ after, want Instant }{{300, 750}, {300, 750}, {1000, 15_000}, {500, 15_000}, {500, 15_000}, {500, 750}} {
		now += step.after * ms
		before := l.tolerance(now) // a group may have its tick first
		if l.Tick(now); before != step.want*ms || l.tolerance(now) != before {
			t.Errorf("step %d: %v and then %v, want %v", i, before, l.tolerance(now), step.want*ms)
		}
	}
}
