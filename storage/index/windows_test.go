package index

import (
	"testing"

	"weed/internal/blob"
)

func TestFirstWindowDoesNotGrowWithTheMap(t *testing.T) {
	const needles, units = 4 * minWindow, 20
	m := New()
	for i := range uint32(needles) {
		m.Put(blob.Key(i+1), Location{Offset: 1 + i*units, Size: 100})
	}
	next := uint64(1000)
	for low, high := range m.windows(next, 1<<32) {
		if low != next || high <= low || low == 1000 && high-low > minWindow {
			t.Fatalf("the window after %d is [%d, %d)", next, low, high)
		}
		next = high
	}
	if next != 1<<32 {
		t.Errorf("the windows end at %d", next)
	}
}
