package lease

import (
	"testing"
	"time"
)

func TestALeaseOfAClockThatWasAheadIsFree(t *testing.T) {
	now := time.Now()
	cfg := Config{Owner: "b", Term: time.Minute, Now: func() time.Time { return now }}
	for left, free := range map[time.Duration]bool{0: true, time.Minute: false, 15 * time.Minute: false, 24 * time.Hour: true} {
		if got := Claim(cfg, Row{Holder: "a", Until: now.Add(left)}) != nil; got != free {
			t.Errorf("%v before its end, the lease is free: %v", left, got)
		}
	}
}
