package diskset

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"weed/internal/disk/vfs"
)

// sizedDisk is a directory that claims to be a disk of some size, half of which is free.
type sizedDisk struct {
	vfs.FS
	bytes uint64
}

func (d sizedDisk) Usage(string) (vfs.Usage, error) {
	return vfs.Usage{TotalBytes: d.bytes, FreeBytes: d.bytes / 2}, nil
}

func TestHeadroomOfASeat(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct {
		file              string
		disk, least, most uint64
	}{
		"no seat":        {"1.dat", 1024 * mib, 0, 0},
		"a young seat":   {"member-a/filer/filer.db", 1024 * mib, 32 * mib, 32 * mib},
		"a large seat":   {"member-a/filer/filer.db", 16 * mib, 2 * mib, 3 * mib},
		"a tiny disk":    {"member-a/master/raft.db", 4 * mib, mib, mib},
		"converted seat": {"filer/filer.db", 1024 * mib, 32 * mib, 32 * mib},
	} {
		dir := t.TempDir()
		file, noise := filepath.Join(dir, c.file), make([]byte, 2*mib)
		_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // a file system may compress zeros
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, noise, 0o600)); err != nil {
			t.Fatal(err)
		}
		u, err := (&Headroom{FS: sizedDisk{vfs.OS, c.disk}, Path: dir}).Usage(dir)
		if hidden := c.disk/2 - u.FreeBytes; err != nil || hidden < c.least || hidden > c.most {
			t.Errorf("%s: %d bytes are hidden: %v", name, hidden, err)
		}
	}
}
