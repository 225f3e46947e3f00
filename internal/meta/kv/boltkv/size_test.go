package boltkv

import (
	"errors"
	"os"
	"testing"
)

func TestDiskBytesCountsTheLogs(t *testing.T) {
	dir := t.TempDir()
	if _, err := DiskBytes(dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("without a store: %v", err)
	}
	setRows(t, open(t, dir).Engine, 0, 500, "a")
	if got, err := DiskBytes(dir); err != nil || got < 500*rowBytes || got > reserveBytes {
		t.Errorf("%d bytes: %v", got, err)
	}
}
