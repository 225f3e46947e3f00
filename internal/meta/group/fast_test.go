package group

import (
	"slices"
	"testing"
	"time"
)

// An SSD that can't keep the office must not cost an election every few seconds.
func TestHandoversToAnSSDBecomeRare(t *testing.T) {
	var p preference
	began := time.Unix(1e9, 0)
	handovers := func(heir string, from, to int) (seconds []int) {
		for second := from; second < to; second++ {
			if p.isDue(heir, began.Add(time.Duration(second)*time.Second)) {
				seconds = append(seconds, second-from)
			}
		}
		return seconds
	}
	if got := handovers("ssd", 0, 70); !slices.Equal(got, []int{2, 6, 14, 30, 62}) {
		t.Errorf("handovers after %v s", got)
	}
	if got := handovers("", 70, 4000); got != nil {
		t.Errorf("handovers to nobody after %v s", got)
	}
	if got := handovers("ssd", 4000, 4005); !slices.Equal(got, []int{2}) {
		t.Errorf("after a calm hour: handovers after %v s", got)
	}
}
