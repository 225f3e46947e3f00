package objects

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"
)

func TestListsOfChunksAreBoundedOverAllReads(t *testing.T) {
	var listed atomic.Int64
	var open []io.Closer
	for i, read := range []struct {
		chunks int
		want   error
	}{{2 * maxListedChunks, nil}, {maxListedChunks, nil}, {freeChunks + 1, ErrBusy}, {freeChunks, nil}} {
		r := &partsReader{ReadCloser: io.NopCloser(nil), listed: &listed}
		if err := errors.Join(r.reserve(read.chunks/2), r.reserve(read.chunks)); !errors.Is(err, read.want) {
			t.Errorf("read %d: %v, want %v", i, err, read.want)
		}
		open = append(open, r, r) // a second Close frees nothing
	}
	for _, r := range open {
		r.Close()
	}
	if listed.Load() != 0 {
		t.Errorf("%d chunks are still counted", listed.Load())
	}
}
