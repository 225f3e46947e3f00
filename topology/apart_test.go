package topology

import (
	"strings"
	"testing"

	"weed/internal/blob"
)

func TestAreApart(t *testing.T) {
	for text, want := range map[string]bool{ // the placement, and then the data center and the rack of each copy
		"000 a1":       true,
		"001 a1 a1":    true,
		"001 a1 b1":    true, // further apart than asked for
		"010 a1 a2":    true,
		"010 a1 a1":    false,
		"100 a1 b1":    true,
		"100 a1 a2":    false,
		"110 a1 a2 b1": true,
		"110 a1 a1 b1": false,
		"200 a1 a2 b1": false,
	} {
		var copies []Location
		for _, at := range strings.Fields(text)[1:] {
			copies = append(copies, Location{DataCenter: at[:1], Rack: at[1:]})
		}
		if p, err := blob.ParsePlacement(text[:3]); err != nil || AreApart(p, copies) != want {
			t.Errorf("%s: want %t, %v", text, want, err)
		}
	}
}
