package vfs

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

func TestBadSectorHealsOnlyByAWholePage(t *testing.T) {
	const size = 2*pageSize + 100
	for name, c := range map[string]struct {
		bad, at, length int64
		stays           bool
		want            error
		left            int
	}{
		"the start of the page":   {bad: pageSize, at: pageSize, length: 512, want: syscall.EIO, left: 1},
		"the end of the page":     {bad: pageSize, at: pageSize + 1, length: pageSize, want: syscall.EIO, left: 1},
		"the whole page":          {bad: pageSize, at: 7, length: 2 * pageSize},
		"another page":            {bad: pageSize, length: pageSize, left: 1},
		"the last page":           {bad: 2 * pageSize, at: 2 * pageSize, length: 100, want: syscall.EIO, left: 1},
		"an append":               {bad: 2 * pageSize, at: size, length: pageSize, want: syscall.EIO, left: 1},
		"a sector that stays bad": {bad: pageSize, at: pageSize, length: pageSize, stays: true, left: 1},
	} {
		disk := NewMem()
		if err := errors.Join(Replace(disk, "/f", 0o600, make([]byte, size)), disk.Spoil("/f", c.bad+9, BadSector{Stays: c.stays})); err != nil {
			t.Fatal(err)
		}
		disk = disk.Crash(LoseUnsynced, nil)
		f, err := disk.OpenFile("/f", os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		if n, err := f.ReadAt(make([]byte, size), 0); int64(n) != c.bad || !errors.Is(err, syscall.EIO) {
			t.Errorf("%s: read %d bytes, %v; want %d and EIO", name, n, err, c.bad)
		}
		if _, err := f.WriteAt(make([]byte, c.length), c.at); !errors.Is(err, c.want) || len(disk.BadPages("/f")) != c.left {
			t.Errorf("%s: %v, and bad pages %v; want %v and %d", name, err, disk.BadPages("/f"), c.want, c.left)
		}
	}
}
