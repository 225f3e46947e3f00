package badsector

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"syscall"
	"testing"

	"weed/internal/disk/vfs"
)

func TestReadAround(t *testing.T) {
	const size = 3*vfs.PageBytes + 100
	for _, pages := range []Pages{nil, {0}, {vfs.PageBytes, 2 * vfs.PageBytes}, {3 * vfs.PageBytes}} {
		disk, want := vfs.NewMem(), bytes.Repeat([]byte{7}, size)
		err := vfs.Replace(disk, "/file", 0o600, want)
		for _, page := range pages {
			err = errors.Join(err, disk.Spoil("/file", page+50, vfs.BadSector{}))
			clear(want[page:min(page+vfs.PageBytes, size)])
		}
		file, openErr := disk.OpenFile("/file", os.O_RDONLY, 0)
		if err := errors.Join(err, openErr); err != nil {
			t.Fatal(err)
		}
		got, bad, err := ReadAround(file, size)
		if err != nil || !slices.Equal(bad, pages) || !bytes.Equal(got, want) || disk.SectorFailures() != len(pages) {
			t.Errorf("bad pages %v: found %v with %d failed reads, %v", pages, bad, disk.SectorFailures(), err)
		}
		disk.SetFault(func(vfs.Op) error { return syscall.EIO })
		if _, bad, err := ReadAround(file, size); !errors.Is(err, syscall.EIO) {
			t.Errorf("a file system that has shut down has the bad pages %v, and the error %v", bad, err)
		}
	}
}

func BenchmarkGuard(b *testing.B) {
	for b.Loop() {
		Guard(func() {})
	}
}
