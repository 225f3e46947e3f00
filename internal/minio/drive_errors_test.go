package minio

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"weed/internal/test/testfiles"
)

func TestAnUnreadableKeyIsNotTakenForAbsent(t *testing.T) {
	dir := t.TempDir()
	testfiles.Write(t, filepath.Join(dir, "photos/r/s", metaName), nil)
	if err := os.Symlink(metaName, filepath.Join(dir, "photos/r", metaName)); err != nil { // it fails even for root, like a bad sector
		t.Fatal(err)
	}
	if err := (Drives{Drive(dir)}).EachHidden(t.Context(), "photos", func(Drive, string) error { return nil }); !errors.Is(err, syscall.ELOOP) {
		t.Errorf("the search ends with %v", err)
	}
}
