package diskset

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestSweepRemovesOnlyTheMetadataOfItsOwnDisk(t *testing.T) {
	for _, swapped := range []bool{false, true} {
		s, paths := machine(t)
		s.Left = []Seat{{Disk: s.At(0), Dir: ConvertedDir}}
		if swapped {
			must(t, errors.Join(os.Rename(paths[0], paths[0]+".away"), os.Rename(paths[1], paths[0])))
		}
		log, names := filepath.Join(paths[0], "7.dat"), filepath.Join(paths[0], "filer")
		must(t, errors.Join(os.WriteFile(log, []byte("blobs"), 0o600), os.Mkdir(names, 0o700)))
		s.Sweep(t.Context())
		_, err := os.Stat(names)
		if blobs, _ := os.ReadFile(log); string(blobs) != "blobs" || (err == nil) != swapped {
			t.Errorf("another disk at the path: %t; the volume has %q; the metadata: %v", swapped, blobs, err)
		}
	}
}
