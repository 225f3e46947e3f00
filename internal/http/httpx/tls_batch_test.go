package httpx

import (
	"slices"
	"testing"
)

type writeLengths struct {
	socket
	all []int
}

func (w *writeLengths) Write(p []byte) (int, error) {
	w.all = append(w.all, len(p))
	return len(p), nil
}

func TestRecordsGoOutInBatches(t *testing.T) {
	const content, record = 16 << 10, 16<<10 + 22
	var sent writeLengths
	b := recordBatch{socket: &sent}
	b.expected.Store(10 * content)
	for range 11 {
		b.Write(make([]byte, record))
	}
	if want := []int{8 * record, 2 * record, record}; !slices.Equal(sent.all, want) {
		t.Errorf("the writes have %d bytes, want %d", sent.all, want)
	}
}
