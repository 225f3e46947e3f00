package erasure

import (
	"testing"

	"weed/internal/cluster/space"
	"weed/master/internal/term/termtest"
)

func TestEncodingReservesSpaceUntilItsShardsAreBuilt(t *testing.T) {
	c, f := New(termtest.New(t).Term, nil, nil, nil, nil), &facts{id: 1}
	wantReserved := func(when string, want int64) {
		t.Helper()
		others := c.term.Ledger.Beside(2)
		if got := others.On("a").Takes; got != want {
			t.Errorf("%s, other volumes see %d reserved bytes, want %d", when, got, want)
		}
	}
	plan := &step{action: send, claims: space.Claims{"a": {Takes: 100}}, begins: &draft{}}
	c.begin(f, plan)
	wantReserved("during the plan", 100)
	c.end(f.id, plan, nil)
	wantReserved("after the plan", 100)
	build := &step{action: send, claims: plan.claims}
	c.begin(f, build)
	c.end(f.id, build, nil)
	wantReserved("after the build", 0)
}
