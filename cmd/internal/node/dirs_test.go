package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

const nobody = 65534

func TestCheckDir(t *testing.T) {
	dir := t.TempDir()
	for _, path := range []string{dir, filepath.Join(dir, "a", "b"), dir + "/"} {
		if err := checkDir(path); err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("the check leaves %v, %v", left, err)
	}
	if os.Geteuid() == 0 {
		// Root may write anywhere, so the rest runs as another user. No other test runs meanwhile, because this one is not parallel.
		if err := errors.Join(os.Chmod(filepath.Dir(dir), 0o755), os.Chown(dir, nobody, -1), syscall.Seteuid(nobody)); err != nil {
			t.Fatal(err)
		}
		defer syscall.Seteuid(0)
	}
	if err := os.Chmod(dir, 0o500); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{dir, filepath.Join(dir, "a", "b")} {
		if err := checkDir(path); err == nil || !strings.Contains(err.Error(), "can't write to "+dir+": permission denied: run ") {
			t.Errorf("%s: %v", path, err)
		}
	}
}
