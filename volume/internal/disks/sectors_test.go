package disks

import (
	"os"
	"path/filepath"
	"testing"

	"weed/internal/disk"
	"weed/internal/disk/vfs"
)

func TestSectorCountIsReadAgainAfterAFailure(t *testing.T) {
	s := &bay{path: t.TempDir(), watch: disk.NewWatch(disk.Config{})}
	s.fs.Store(disk.NewFS(vfs.OS, s.watch, func() error { return nil }))
	s.phase.Store(serving)
	file := filepath.Join(s.path, sectorsName)
	must(t, os.Symlink(sectorsName, file)) // a loop, which can't be opened
	s.recallSectors()

	must(t, os.Remove(file))
	must(t, os.WriteFile(file, []byte("12\n"), 0o600))
	if s.saveSectors(); s.badSectors() != 12 {
		t.Errorf("the count is %d, want 12", s.badSectors())
	}
}
