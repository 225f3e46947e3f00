package node

import (
	"testing"

	"weed/internal/blob"
)

func TestSpreadKeepsPlacement(t *testing.T) {
	for _, c := range []struct {
		placement string
		at        Spread
		want      bool
	}{
		{"000", Spread{1, 1, 1}, true},
		{"001", Spread{1, 1, 2}, true},
		{"001", Spread{2, 2, 2}, true}, // further apart than asked for
		{"001", Spread{1, 1, 1}, false},
		{"010", Spread{1, 2, 2}, true},
		{"010", Spread{1, 1, 2}, false},
		{"100", Spread{2, 2, 2}, true},
		{"100", Spread{1, 2, 2}, false},
		{"110", Spread{2, 3, 3}, true},
		{"110", Spread{2, 2, 3}, false},
		{"200", Spread{2, 3, 3}, false},
	} {
		p, err := blob.ParsePlacement(c.placement)
		if err != nil {
			t.Fatal(err)
		}
		if got := c.at.Keeps(p); got != c.want {
			t.Errorf("%s in %+v: %v", c.placement, c.at, got)
		}
	}
}
