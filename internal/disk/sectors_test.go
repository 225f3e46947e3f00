package disk

import (
	"errors"
	"os"
	"syscall"
	"testing"

	"weed/internal/disk/vfs"
)

func TestOnlyAWorkingDiskHasBadSectors(t *testing.T) {
	for probed, want := range map[error]int{nil: 1, syscall.EIO: 0} {
		mem, watch := vfs.NewMem(), NewWatch(Config{Probe: func(Depth) error { return probed }})
		err := errors.Join(vfs.Replace(mem, "/7.dat", 0o600, make([]byte, 3*vfs.PageBytes)), mem.Spoil("/7.dat", 5000, vfs.BadSector{}))
		f, openErr := NewFS(mem, watch, func() error { return nil }).OpenFile("/7.dat", os.O_RDWR, 0)
		if err != nil || openErr != nil {
			t.Fatal(err, openErr)
		}
		for range 2 {
			if _, err := f.WriteAt([]byte{1}, 5000); !vfs.IsUnreadable(err) || watch.Status().State != OK {
				t.Errorf("a write within a bad page: %v, and the disk is %s", err, watch.Status().State)
			}
		}
		if watch.probe(); watch.BadSectors() != uint64(want) || len(vfs.BadPagesOf(f)) != want {
			t.Errorf("after a probe with %v: %d bad sectors, at %v", probed, watch.BadSectors(), vfs.BadPagesOf(f))
		}
	}
}
