package vfs

import (
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
)

// writtenBack is a file that notes how far it was written back.
type writtenBack struct {
	File
	end    atomic.Int64
	failAt int64
}

func (f *writtenBack) WriteBack(offset, length int64) error {
	if offset == f.failAt || !f.end.CompareAndSwap(offset, offset+length) {
		return syscall.EIO
	}
	return WriteBack(f.File, offset, length)
}

func TestWriteBehindBoundsWhatWaitsInMemory(t *testing.T) {
	file, err := OS.OpenFile(filepath.Join(t.TempDir(), "f"), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	const step, size = 700_000, 100 * 700_000
	f, granted := &writtenBack{File: file, failAt: -1}, int64(0)
	w := WriteBehind{File: f, Runs: InTurns(func(n int) error { granted += int64(n); return nil })}
	for end := int64(step); end <= size; end += step {
		if err := w.Wrote(end); err != nil || end-f.end.Load() > 2*(behindBatchBytes+behindPieceBytes) {
			t.Fatalf("%d of %d bytes are written back: %v", f.end.Load(), end, err)
		}
	}
	if err := w.Finish(size); err != nil || size-f.end.Load() >= behindPieceBytes || granted != f.end.Load() {
		t.Errorf("%d bytes are written back, %d had a turn: %v", f.end.Load(), granted, err)
	}

	// The kernel reports a failed write only once, so the next Sync would succeed.
	w = WriteBehind{File: &writtenBack{File: file, failAt: behindPieceBytes}}
	_ = w.Wrote(behindBatchBytes)
	if err := w.Finish(size); !errors.Is(err, syscall.EIO) || !errors.Is(w.Wait(), syscall.EIO) {
		t.Errorf("a failed batch gives %v", err)
	}
}
