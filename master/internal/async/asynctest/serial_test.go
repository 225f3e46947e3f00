package asynctest

import (
	"slices"
	"testing"
	"time"

	"weed/master/internal/async"
)

func TestSeedChoosesTheOrderOfGoroutines(t *testing.T) {
	orderOf := func(seed uint64) (order []int) {
		c := NewSerial(seed)
		due := c.Now().Add(time.Minute)
		c.Do(func() {
			async.Each(c, 20, func(i int) {
				c.Wait(t.Context(), due, nil)
				order = append(order, i)
			})
		})
		if len(order) != 20 || !c.Now().Equal(due) {
			t.Errorf("%v have ended at %s", order, c.Now())
		}
		return order
	}
	if first, again, other := orderOf(1), orderOf(1), orderOf(2); !slices.Equal(first, again) || slices.Equal(first, other) {
		t.Errorf("seed 1 gives %v and %v, and seed 2 gives %v", first, again, other)
	}
}
