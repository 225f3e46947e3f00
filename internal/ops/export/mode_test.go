package export

import (
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestOtherUsersCannotReadAnArchive(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0))
	name := filepath.Join(t.TempDir(), "a.tar")
	if err := Write(io.Discard, name, func(io.Writer) error { return nil }); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(name); err != nil || info.Mode() != 0o640 {
		t.Errorf("%v, %v", info, err)
	}
}
