package suggest

import (
	"testing"
)

func TestNearest(t *testing.T) {
	candidates := []string{"port", "publicUrl", "mserver", "read.redirect", "defaultReplication", "v"}
	for _, c := range []struct{ name, want string }{
		{"prot", "port"}, {"ports", "port"}, {"PORT", "port"}, {"publicurl", "publicUrl"}, {"msever", "mserver"},
		{"replication", "defaultReplication"}, {"redirect", "read.redirect"}, {"x", ""}, {"V", "v"}, {"nothing", ""}, {"", ""},
	} {
		if got := Nearest(c.name, candidates); got != c.want {
			t.Errorf("nearest(%q) = %q, want %q", c.name, got, c.want)
		}
	}
}

func TestEditDistance(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want int
	}{{"", "", 0}, {"abc", "", 3}, {"", "abc", 3}, {"abc", "acb", 1}, {"kitten", "sitting", 3}, {"ab", "ba", 1}, {"port", "prt", 1}} {
		if got := editDistance(c.a, c.b); got != c.want {
			t.Errorf("editDistance(%q, %q) = %d, want %d", c.a, c.b, got, c.want)
		}
	}
}
