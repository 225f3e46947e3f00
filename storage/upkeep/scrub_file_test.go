package upkeep

import (
	"bytes"
	"math/rand/v2"
	"syscall"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage"
	"weed/storage/record"
)

func TestScrubReadsLargeBlobsOnce(t *testing.T) {
	c := open(t, vfs.NewMem())
	for key := blob.Key(1); key <= 5; key++ {
		c.put(key, make([]byte, 4<<20))
	}
	size, read := len(c.file(".dat")), 0
	_, err := c.Scrub(ScrubOptions{End: int64(size), Reached: func(int64) {}, Pace: func(n int) error { read += n; return nil },
		Found: func(d storage.Damage) bool { t.Error(d); return false }})
	if must(t, err); read > size {
		t.Errorf("%d bytes were read of %d", read, size)
	}
}

// badSector is a file with one byte that can't be read.
type badSector struct {
	vfs.File
	content []byte
	bad     int64
}

func (f badSector) ReadAt(p []byte, offset int64) (int, error) {
	if offset <= f.bad && f.bad < offset+int64(len(p)) {
		return 0, syscall.EIO
	}
	return copy(p, f.content[offset:]), nil
}

func TestForwardFileFailsOnlyAtTheBadSector(t *testing.T) {
	const bad = 25 << 20
	content, random := make([]byte, 40<<20), rand.New(rand.NewPCG(1, 2))
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	f := &forwardFile{ColdFile: &record.ColdFile{File: badSector{content: content, bad: bad}}}
	for n, offset := 0, 0; n < 300; n++ {
		offset = max(offset+random.IntN(8<<20)-3<<20, 0) % (len(content) - record.WindowSize)
		p := make([]byte, random.IntN(record.WindowSize)+1)
		got, err := f.ReadAt(p, int64(offset))
		if hit := offset <= bad && bad < offset+len(p); hit != (err != nil) || !hit && got != len(p) || !bytes.Equal(p[:got], content[offset:offset+got]) {
			t.Fatalf("%d bytes at %d: %d, %v", len(p), offset, got, err)
		}
	}
}
