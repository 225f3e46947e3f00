//go:build integration

package loopdisk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestFreedSpaceSurvivesAPowerCut(t *testing.T) {
	if !InPrivateMounts(t) {
		return
	}
	d := New(t, filepath.Join(t.TempDir(), "disk"), "64M")
	free := d.Fill()
	d.must(d.root.Sync()) // as a server on that disk would
	free()
	d.Fail()()
	if _, err := os.Stat(filepath.Join(d.Dir, "filler")); !errors.Is(err, os.ErrNotExist) {
		t.Error("the disk is full again:", err)
	}
}
