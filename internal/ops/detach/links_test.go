package detach

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCopiesThatShareFilesAreRefused(t *testing.T) {
	original, fast := volumeDir(t, 7), t.TempDir()
	link, linkedFiler, hardLinked, selfLinked := filepath.Join(t.TempDir(), "link"), volumeDir(t, 7), volumeDir(t, 7), volumeDir(t, 7)
	linkedMember := volumeDir(t, 7)
	err := errors.Join(os.Symlink(original, link), os.Symlink(fast, filepath.Join(linkedFiler, "filer")), os.Symlink(fast, filepath.Join(linkedMember, "member-a")),
		os.Link(filepath.Join(original, "1.dat"), filepath.Join(hardLinked, "2.dat")), os.Link(filepath.Join(selfLinked, "1.dat"), filepath.Join(selfLinked, "2.dat")))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		dirs []string
		want string
	}{
		{[]string{link}, "is a symbolic link"},
		{[]string{link + "/"}, "is a symbolic link"},
		{[]string{linkedFiler}, "filer is a symbolic link"},
		{[]string{linkedFiler, fast}, ""},
		{[]string{linkedMember}, "member-a is a symbolic link"},
		{[]string{hardLinked}, "2.dat has a hard link"},
		{[]string{selfLinked}, ""},
	} {
		if err := CheckUnshared(c.dirs); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: %v, want %q", c.dirs, err, c.want)
		}
	}
}
