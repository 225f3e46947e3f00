//go:build integration

package loopdisk

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"
)

func TestBadSectorFailsUntilAllOfItIsWritten(t *testing.T) {
	if !InPrivateMounts(t) {
		return
	}
	d := NewWithSectors(t, filepath.Join(t.TempDir(), "disk"), "64M")
	d.Swap() // the new disk can have bad sectors too
	path, content := filepath.Join(d.Dir, "file"), bytes.Repeat([]byte{7}, 4<<20)
	d.must(os.WriteFile(path, content, 0o600))
	f, err := os.OpenFile(path, os.O_RDWR|os.O_SYNC, 0)
	d.must(err)
	defer f.Close()
	mapped, err := syscall.Mmap(int(f.Fd()), 0, len(content), syscall.PROT_READ, syscall.MAP_SHARED)
	d.must(err)
	defer syscall.Munmap(mapped)
	if !bytes.Equal(mapped, content) { // this maps every page, which makes it harder to drop
		t.Fatal("the file has other bytes than were written")
	}

	stays := BadSector{Path: path, Offset: 3 << 20, StaysBad: true}
	for _, s := range []BadSector{{Path: path, Offset: SectorBytes, Delay: 20 * time.Millisecond}, stays} {
		d.must(d.Break(s))
		began := time.Now()
		if _, err := f.ReadAt(make([]byte, 1), s.Offset); !errors.Is(err, syscall.EIO) || time.Since(began) < s.Delay {
			t.Errorf("a read of %+v returns %v after %v", s, err, time.Since(began))
		}
		if _, err := f.WriteAt(content[:100], s.Offset); !errors.Is(err, syscall.EIO) {
			t.Errorf("a write to a part of %+v returns %v", s, err)
		}
		_, err = f.WriteAt(content[:SectorBytes], s.Offset)
		d.must(err)
	}
	if bad := d.BadSectors(); !slices.Equal(bad, []BadSector{stays}) {
		t.Errorf("%+v are still bad, want only %+v", bad, stays)
	}
	if !d.IsInFile(stays) {
		t.Error("the sector has left its file")
	}
	d.must(d.Break(stays)) // the write has put the page into the cache
	d.Heal()
	if read, err := os.ReadFile(path); !bytes.Equal(read, content) {
		t.Error("the healed file has other bytes:", err)
	}
}
