package record

import (
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"weed/internal/disk/vfs"
)

func noise(n int) []byte {
	data := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	return data
}

func TestChecksumOfLargeData(t *testing.T) {
	data, r := noise(2<<20), rand.New(rand.NewPCG(1, 2))
	lengths := []int{uncachedBytes - 1, uncachedBytes, 765<<10 - 1, 765 << 10, 765<<10 + 1, 1<<20 - 1, 1 << 20, 1<<20 + 1, len(data)}
	for range 50 {
		lengths = append(lengths, r.IntN(len(data)))
	}
	for _, n := range lengths {
		part, before := data[len(data)-n:], r.Uint32()
		if got, want := Checksum(part), crc32.Checksum(part, castagnoli); got != want {
			t.Errorf("%d bytes: %08x, want %08x", n, got, want)
		}
		if got, want := UpdateChecksum(before, part), crc32.Update(before, castagnoli, part); got != want {
			t.Errorf("%d bytes after %08x: %08x, want %08x", n, before, got, want)
		}
	}
}

func fileOf(t *testing.T, data []byte) vfs.File {
	t.Helper()
	f, err := vfs.OS.OpenFile(filepath.Join(t.TempDir(), "f"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	if _, err := f.WriteAt(data, 0); err != nil {
		t.Fatal(err)
	}
	return f
}

func TestChecksumOfARange(t *testing.T) {
	data := noise(2*mappedBytes + 100_000)
	f, scratch := fileOf(t, data), make([]byte, 64<<10)
	check := func(at, length int64) {
		t.Helper()
		got, err := ChecksumRange(f, at, length, scratch)
		if want := crc32.Checksum(data[at:at+length], castagnoli); got != want || err != nil {
			t.Errorf("%d bytes at %d: %08x, %v, want %08x", length, at, got, err, want)
		}
	}
	check(0, 0)
	check(4095, uncachedBytes)
	check(28, mappedBytes)
	check(28, mappedBytes+uncachedBytes)
	check(1, int64(len(data))-1)

	// The first window is in the page cache, and the second one is not.
	if err := f.Sync(); err != nil {
		t.Fatal(err)
	}
	if err := f.(vfs.Uncacher).Uncache(mappedBytes+2<<20, 0); err != nil {
		t.Fatal(err)
	}
	check(1, int64(len(data))-1)

	for _, beyond := range []int64{1, 1 << 20} {
		if _, err := ChecksumRange(f, int64(len(data))-1<<20, 1<<20+beyond, scratch); err == nil {
			t.Errorf("no error for %d bytes beyond the end", beyond)
		}
	}
}

// shrinking is cut when its bytes are mapped and about to be read.
type shrinking struct {
	vfs.File
	vfs.Mapper
}

func (f shrinking) MapCached(offset int64, length int, read func([]byte)) bool {
	return f.Mapper.MapCached(offset, length, func(b []byte) {
		_ = f.Truncate(100_000) // if not, the test fails
		read(b)
	})
}

func TestFileIsCutUnderItsChecksum(t *testing.T) {
	f := fileOf(t, noise(1<<20))
	mapper, ok := f.(vfs.Mapper)
	if !ok || !hasWide {
		t.Skip("files are not mapped on this machine")
	}
	if crc, err := ChecksumRange(shrinking{f, mapper}, 0, 1<<20, make([]byte, 4096)); err == nil {
		t.Errorf("got %08x and no error", crc)
	}
}
