package redundancy

import (
	"testing"

	"weed/internal/cluster/space"
	"weed/master/internal/plan"
	"weed/master/internal/term/termtest"
)

func TestEncodingReservesSpaceUntilItsShardsAreBuilt(t *testing.T) {
	c, f := New(termtest.New(t).Term, nil, nil, nil), &decision{key: volumeKey(1)}
	wantReserved := func(when string, want int64) {
		t.Helper()
		others := c.term.Ledger.Beside(2)
		if got := others.On("a").Takes; got != want {
			t.Errorf("%s, other volumes see %d reserved bytes, want %d", when, got, want)
		}
	}
	first := &plan.Step{Action: plan.Send, Claims: space.Claims{"a": {Takes: 100}}, Begins: &plan.Draft{}}
	end := c.begin(f, first)
	wantReserved("during the plan", 100)
	end(nil)
	wantReserved("after the plan", 100)
	c.begin(f, &plan.Step{Action: plan.Send, Claims: first.Claims})(nil)
	wantReserved("after the build", 0)
}
