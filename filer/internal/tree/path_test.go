package tree

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"weed/internal/test/seeded"
)

func TestCleanPath(t *testing.T) {
	for from, want := range map[string]string{
		"/": "/", "//": "/", "/.": "/", "/./": "/", "/a": "/a", "/a/": "/a/", "/a//": "/a/", "/a/.": "/a/", "//a/./b//c": "/a/b/c",
		"/a/../b": "/a/../b", "/.a/b.": "/.a/b.", "/.../": "/.../", "/..": "/..",
	} {
		if got := CleanPath(from); got != want {
			t.Errorf("%q becomes %q, want %q", from, got, want)
		}
	}
}

// TestCleanPathIsClean: cleaning a path twice changes nothing more, and keeps the names.
func TestCleanPathIsClean(t *testing.T) {
	names := func(path string) (names []string) {
		for name := range strings.SplitSeq(path, "/") {
			if name != "" && name != "." {
				names = append(names, name)
			}
		}
		return names
	}
	seeded.Check(t, func(t *rapid.T) {
		path := "/" + rapid.StringMatching(`[a./]{0,12}`).Draw(t, "path")
		clean := CleanPath(path)
		if strings.Join(names(clean), "/") != strings.Join(names(path), "/") || CleanPath(clean) != clean ||
			strings.Contains(clean, "//") || strings.Contains(clean+"/", "/./") {
			t.Fatalf("%q becomes %q", path, clean)
		}
	})
}

func TestParsePath(t *testing.T) {
	for text, want := range map[string]string{
		"/": "/", "/a": "/a", "/a/": "/a", "/a/b": "/a/b", "/ä ö/☃": "/ä ö/☃", "/...": "/...", "/.a": "/.a",
		"": "", "a": "", "//": "", "/a//b": "", "/a//": "", "/.": "", "/a/..": "", "/../a": "", "/a/./b": "", "/a\x00": "",
		"/\xff": "",
	} {
		path, dir, err := ParsePath(text)
		if string(path) != want || (err == nil) != (want != "") {
			t.Errorf("%q: %q, %v, %v; want %q", text, path, dir, err, want)
		}
	}
	long := make([]byte, 256)
	for i := range long {
		long[i] = 'x'
	}
	if _, _, err := ParsePath("/" + string(long)); err == nil {
		t.Error("a name of 256 bytes is taken")
	}
	if _, _, err := ParsePath("/" + string(long[:255])); err != nil {
		t.Error(err)
	}
}
