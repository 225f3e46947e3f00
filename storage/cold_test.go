package storage

import (
	"errors"
	"io/fs"
	"path"
	"testing"

	"weed/internal/disk"
	"weed/internal/disk/vfs"
)

// coldDisk counts what reads of logs ask of a disk below a page cache.
type coldDisk struct {
	vfs.FS
	cached      map[int64]bool // by page
	next        int64          // the page below the head
	seeks, read int64
}

func (d *coldDisk) empty() { d.cached, d.next, d.seeks, d.read = map[int64]bool{}, -1, 0, 0 }

func (d *coldDisk) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := d.FS.OpenFile(name, flag, perm)
	if err == nil && path.Ext(name) == ".dat" {
		f = coldFile{f, d}
	}
	return f, err
}

type coldFile struct {
	vfs.File
	disk *coldDisk
}

func (f coldFile) Cached(offset, length int64) bool {
	for page := offset / vfs.HoleBytes; page*vfs.HoleBytes < offset+length; page++ {
		if !f.disk.cached[page] {
			return false
		}
	}
	return true
}

func (f coldFile) Prefetch(offset, length int64) {
	d := f.disk
	for page := offset / vfs.HoleBytes; page*vfs.HoleBytes < offset+length; page++ {
		if d.cached[page] {
			continue
		}
		if page != d.next {
			d.seeks++
		}
		d.cached[page], d.next, d.read = true, page+1, d.read+vfs.HoleBytes
	}
}

func (f coldFile) ReadAt(p []byte, offset int64) (int, error) {
	f.Prefetch(offset, int64(len(p)))
	return f.File.ReadAt(p, offset)
}

// coldVolume returns a volume on a watched disk. Key 2 has a blob of the given size, and nothing is cached.
func coldVolume(t *testing.T, size int) (*Volume, *coldDisk) {
	d := &coldDisk{FS: vfs.NewMem()}
	d.empty()
	s, v := createTestVolume(t, disk.NewFS(d, disk.NewWatch(disk.Config{}), func() error { return nil }), Config{})
	t.Cleanup(func() { closeStore(t, s) })
	mustPut(t, v, 1, payload(1, 50_000))
	mustPut(t, v, 2, payload(2, size))
	mustPut(t, v, 3, payload(3, 50_000))
	d.empty()
	return v, d
}

func TestColdBlobCostsOneSeek(t *testing.T) {
	for _, size := range []int{64 << 10, 1 << 20, loadFirstBytes + 1<<20} {
		v, d := coldVolume(t, size)
		b, err := v.Open(2, testCookie)
		if err == nil {
			_, err = b.ReadAt(make([]byte, size), 0)
		}
		if err != nil {
			t.Fatal(err)
		}
		// The attributes of a very long record are read between its two parts.
		most := int64(1)
		if size > loadFirstBytes {
			most = 3
		}
		if d.seeks > most || d.read > int64(size)+2*vfs.HoleBytes {
			t.Errorf("a blob of %d bytes has cost %d seeks and %d bytes", size, d.seeks, d.read)
		}
	}
}

func TestWrongCookieLoadsOnlyTheBeginning(t *testing.T) {
	v, d := coldVolume(t, loadFirstBytes+1<<20)
	if _, err := v.Open(2, testCookie+1); !errors.Is(err, ErrNotFound) {
		t.Fatal(err)
	}
	if d.read > loadFirstBytes+vfs.HoleBytes {
		t.Errorf("%d bytes were read", d.read)
	}
}
