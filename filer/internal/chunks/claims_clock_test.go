package chunks

import (
	"errors"
	"testing"
	"time"

	"weed/filer/store"
	"weed/filer/store/storetest/memory"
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
