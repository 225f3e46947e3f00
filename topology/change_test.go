package topology

import (
	"strings"
	"testing"

	"weed/internal/blob"
)

func TestKeep(t *testing.T) {
	// A copy is named by its data center, its rack, and a number.
	for _, c := range []struct{ placement, copies, want string }{
		{"000", "Aa1 Aa2", "Aa1"},
		{"001", "Aa1", "Aa1"},
		{"001", "Ab1 Aa1 Aa2", "Aa1 Aa2"},
		{"001", "Aa1 Ab1", "Aa1"},
		{"010", "Aa1 Aa2 Ab1", "Aa1 Ab1"},
		{"100", "Aa1 Aa2 Ab1", "Aa1"},
		{"101", "Ab1 Ba1 Aa1 Aa2", "Ba1 Aa1 Aa2"},
	} {
		p, _ := blob.ParsePlacement(c.placement)
		var copies []Location
		for name := range strings.FieldsSeq(c.copies) {
			copies = append(copies, Location{Name: name, DataCenter: name[:1], Rack: name[1:2]})
		}
		var kept []string
		for _, at := range Keep(p, copies) {
			kept = append(kept, at.Name)
		}
		if got := strings.Join(kept, " "); got != c.want {
			t.Errorf("%s of %s keeps %s, want %s", c.placement, c.copies, got, c.want)
		}
	}
}
