package chunks

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/internal/task/pause"
)

func TestAClaimOfTheFutureEndsUnlessItIsRenewed(t *testing.T) {
	ctx, s, now := t.Context(), memory.New(store.Options{}), time.Now()
	c := &claims{store: s, owner: "me", lifetime: time.Minute, now: func() time.Time { return now }}
	for _, owner := range []string{"stopped", "running"} {
		if err := s.AddClaim(ctx, store.Claim{ID: owner, Owner: owner, FID: "1,01637037d6", Count: 1, Until: now.AddDate(10, 0, 0)}); err != nil {
			t.Fatal(err)
		}
	}
	for round, want := range []int{2, 2, 1, 1} {
		now = now.Add(40 * time.Second)
		if err := errors.Join(s.RenewClaims(ctx, "running", now.AddDate(10, 0, 0)), c.clean(ctx, false)); err != nil {
			t.Fatal(err)
		}
		if left, _ := s.Claims(ctx); len(left) != want || want == 1 && left[0].Owner != "running" {
			t.Errorf("round %d leaves %+v", round, left)
		}
	}
}

// withSpares returns claims of which each has a spare. There are many, because a loop over a map may or may not see a replaced entry.
func withSpares(t *testing.T, s store.Store) *claims {
	c := &claims{store: s, lifetime: time.Minute, now: time.Now, open: map[Placement]*claim{},
		cleaner: newCleaner(t.Context(), s, slog.New(slog.DiscardHandler), func() {})}
	for track := range uint32(50) {
		at := Placement{track: track}
		c.open[at] = &claim{key: at, touched: c.now(), spare: &claim{key: at, touched: c.now()}}
	}
	return c
}

// Nothing deletes a chunk that is uploaded to a claim which another filer has released.
func TestSparesAreGivenUpWithTheirClaims(t *testing.T) {
	c := withSpares(t, nil)
	if c.giveUpAll(c.now()); len(c.open) != 0 || len(c.cleaner.releases) != 100 {
		t.Errorf("%d claims are open, and %d are released", len(c.open), len(c.cleaner.releases))
	}
}

// slowRenewals is a store whose renewals succeed after a delay.
type slowRenewals struct {
	store.Store
	delay time.Duration
}

func (s slowRenewals) RenewClaims(ctx context.Context, _ string, _ time.Time) error {
	pause.For(ctx, s.delay)
	return ctx.Err()
}

func TestALateRenewalSavesNoClaim(t *testing.T) {
	// With 40 seconds, the second renewal ends 80 seconds after the first has begun.
	for delay, want := range map[time.Duration]int{time.Second: 50, 40 * time.Second: 0} {
		synctest.Test(t, func(t *testing.T) {
			c := withSpares(t, slowRenewals{delay: delay})
			go c.renew(t.Context())
			pause.For(t.Context(), 100*time.Second)
			c.mu.Lock()
			defer c.mu.Unlock()
			if len(c.open) != want {
				t.Errorf("with renewals of %v, %d claims are open", delay, len(c.open))
			}
		})
	}
}
