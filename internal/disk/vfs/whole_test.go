package vfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
)

func TestWholeFiles(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "f")
	holds := func(step, want string) {
		t.Helper()
		got, _ := os.ReadFile(name)
		info, err := os.Stat(name)
		if left, _ := os.ReadDir(dir); err != nil || string(got) != want || info.Mode().Perm() != 0o600 || len(left) != 1 {
			t.Fatalf("%s: %q, %v, files %v", step, got, err, left)
		}
	}
	if err := PublishNew(name, 0o600, Content([]byte("first"))); err != nil {
		t.Fatal(err)
	}
	if err := PublishNew(name, 0o600, Content([]byte("second"))); !errors.Is(err, fs.ErrExist) {
		t.Errorf("a new file over an old one: %v", err)
	}
	holds("PublishNew", "first")

	broken := io.MultiReader(strings.NewReader("a part"), iotest.ErrReader(io.ErrClosedPipe))
	if err := ReplaceFrom(OS, name, 0o600, broken); !errors.Is(err, io.ErrClosedPipe) || !errors.As(err, new(*UnchangedError)) {
		t.Errorf("a source that fails: %v", err)
	}
	if err := Publish(name, 0o600, func(w io.Writer) error { return errors.Join(Content(make([]byte, 1<<20))(w), io.ErrClosedPipe) }); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("a writer that fails: %v", err)
	}
	holds("failures", "first")

	if err := Publish(name, 0o600, Content([]byte("third"))); err != nil {
		t.Fatal(err)
	}
	holds("Publish", "third")
	if err := Replace(OS, name, 0o600, []byte("4th")); err != nil {
		t.Fatal(err)
	}
	holds("Replace", "4th")
}
