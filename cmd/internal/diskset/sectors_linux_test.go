//go:build integration

package diskset

import (
	"os"
	"path/filepath"
	"testing"

	"weed/internal/disk"
	"weed/internal/test/loopdisk"
)

func TestFilesWithBadSectorsAreWrittenAgain(t *testing.T) {
	if !loopdisk.InPrivateMounts(t) {
		return
	}
	drive := loopdisk.NewWithSectors(t, filepath.Join(t.TempDir(), "disk"), "64M")
	paths, err := Expand([]string{drive.Dir + "/d{1...4}"})
	must(t, err)
	must(t, begin(t, survey(t, paths...), func() error { return nil }))
	must(t, os.WriteFile(filepath.Join(paths[0], ".weed.id"), []byte(`{"id":"server"}`), 0o600))
	id := reopen(t, paths...).At(0)
	for _, name := range []string{FileName, SecretName} {
		path := filepath.Join(paths[0], name)
		must(t, drive.Break(loopdisk.BadSector{Path: path}))
		if HasLayout(paths[:1]) == "" {
			t.Errorf("%s: the directory does not count as a disk", name)
		}
		s := reopen(t, paths...)
		if _, err := os.ReadFile(path); err != nil || s.At(0) != id {
			t.Errorf("%s: the disk is %+v: %v", name, s.Status(0), err)
		}
	}

	// A look that waits too long for the sector is given up. The next look must not meet that sector again.
	s, path := survey(t, paths...), filepath.Join(paths[0], FileName)
	must(t, drive.Break(loopdisk.BadSector{Path: path}))
	s.places[0].err = disk.ErrHung
	s.survey()
	_, err = os.ReadFile(path)
	must(t, err)
}
