package view

import (
	"testing"

	"weed/internal/disk/vfs"
)

func TestLargeAndSmallBlocks(t *testing.T) {
	const log = "AAAAAABBBBBBccddeeff"
	s := shards{files: []vfs.File{&shown{tail: []byte("AAAAAAccee")}, &shown{tail: []byte("BBBBBBddff")}}, data: 2, bytes: 10, large: 6, small: 2}
	for from := range len(log) {
		got := make([]byte, len(log)-from)
		if err := s.read(got, int64(from)); err != nil || string(got) != log[from:] {
			t.Errorf("from %d: %q, %v", from, got, err)
		}
	}
}
