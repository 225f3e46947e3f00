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

func TestNearestKeepsTheMeaningOfACommand(t *testing.T) {
	candidates := []string{"user.delete", "user.set", "user.list", "user.disable", "group.delete", "s3.bucket.create", "s3.bucket.delete", "s3.key.disable", "fs.ls"}
	for name, want := range map[string]string{
		"user.create": "user.set", "user.add": "user.set", "user.rm": "user.delete", "s3.bucket.add": "s3.bucket.create", "fs.list": "fs.ls",
		"user.delet": "user.delete", "usr.list": "user.list", "userlist": "user.list", "bucket.create": "s3.bucket.create",
		"group.create": "", "user.enable": "", "s3.key.enable": "", "volume.delete": "", "s3.bucket.update": "",
	} {
		if got := Nearest(name, candidates); got != want {
			t.Errorf("Nearest(%q) = %q, want %q", name, got, want)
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
