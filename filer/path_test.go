package filer

import (
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestCleanPath(t *testing.T) {
	for from, want := range map[string]string{
		"/": "/", "//": "/", "/.": "/", "/./": "/", "/a": "/a", "/a/": "/a/", "/a//": "/a/", "/a/.": "/a/", "//a/./b//c": "/a/b/c",
		"/a/../b": "/a/../b", "/.a/b.": "/.a/b.", "/.../": "/.../", "/..": "/..",
	} {
		if got := cleanPath(from); got != want {
			t.Errorf("%q becomes %q, want %q", from, got, want)
		}
	}
}

// TestCleanPathIsClean: what was cleaned stays as it is, and holds the same names.
func TestCleanPathIsClean(t *testing.T) {
	names := func(path string) (names []string) {
		for name := range strings.SplitSeq(path, "/") {
			if name != "" && name != "." {
				names = append(names, name)
			}
		}
		return names
	}
	rapid.Check(t, func(t *rapid.T) {
		path := "/" + rapid.StringMatching(`[a./]{0,12}`).Draw(t, "path")
		clean := cleanPath(path)
		if strings.Join(names(clean), "/") != strings.Join(names(path), "/") || cleanPath(clean) != clean ||
			strings.Contains(clean, "//") || strings.Contains(clean+"/", "/./") {
			t.Fatalf("%q becomes %q", path, clean)
		}
	})
}
