package chunks

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPace(t *testing.T) {
	for name, c := range map[string]struct {
		rate int64
		want time.Duration // for ten chunks of 1,000 bytes
	}{
		"no limit":          {0, 0},
		"a rate":            {2000, 4500 * time.Millisecond},
		"a wait is bounded": {1, 9 * longestPace},
	} {
		synctest.Test(t, func(t *testing.T) {
			var p pace
			p.set(c.rate)
			began := time.Now()
			for range 10 {
				if err := p.wait(t.Context(), 1000); err != nil {
					t.Fatal(err)
				}
			}
			if took := time.Since(began); took != c.want {
				t.Errorf("%s: %v, want %v", name, took, c.want)
			}
			time.Sleep(paceLasts) // on fake time
			if err := p.wait(t.Context(), 1000); err != nil || p.bytesPerSecond.Load() != 0 {
				t.Errorf("%s: the rate outlasts its time: %v", name, err)
			}
		})
	}
}

func TestClaimEndsWithItsBytes(t *testing.T) {
	first, next := &claim{count: 256, leftBytes: 2500}, &claim{count: 256, leftBytes: 2500}
	first.first.Volume, next.first.Volume, first.spare = 1, 2, next
	c := &claims{now: time.Now, open: map[Placement]*claim{{}: first}}
	for i, want := range []*claim{first, first, first, next} {
		if s, err := c.take(t.Context(), Placement{}, 1000, 0); err != nil || s.claim != want {
			t.Fatalf("chunk %d has the wrong claim: %v", i, err)
		}
	}
}
