package address

import (
	"context"
	"testing"
)

func TestReplaces(t *testing.T) {
	lookup := func(_ context.Context, host string) ([]string, error) {
		return map[string][]string{"b": {"198.51.100.2"}, "c": {"198.51.100.3"}, "old": {"198.51.100.9"}}[host], nil
	}
	three := []string{"198.51.100.1:1", "198.51.100.2:1", "198.51.100.3:1"}
	for _, c := range []struct {
		name       string
		members    []string
		formerSize int
		others     []string
		want       bool
	}{
		{"the only master", three[:1], 1, nil, true},
		{"three masters behind one name", three, 3, nil, true},
		{"three masters with their names", three, 3, []string{"b:1", "c:1"}, true},
		{"one of three, started alone", three[:1], 3, nil, false},
		{"a name still leads elsewhere", three, 3, []string{"b:1", "old:1"}, false},
	} {
		if got := Replaces(t.Context(), lookup, c.members, c.formerSize, c.others); got != c.want {
			t.Errorf("%s: %t", c.name, got)
		}
	}
}
