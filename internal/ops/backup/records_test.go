package backup

import (
	"bytes"
	"slices"
	"testing"

	"weed/storage/record"
)

// The check of a record in pieces accepts what the check of a whole record accepts, and notices changed data.
func FuzzLongRecord(f *testing.F) {
	var e record.Encoded
	if err := e.EncodePut(3, &record.Needle{Key: 7, Cookie: 9, Data: []byte("some content"), Name: []byte("name")}); err != nil {
		f.Fatal(err)
	}
	e.Stamp(1)
	for _, size := range []uint8{0, 4, 200} {
		f.Add(e.AppendTo(nil), size)
	}
	f.Fuzz(func(t *testing.T, log []byte, size uint8) {
		sound := func(log []byte) (*longRecord, bool) {
			r, offset := newLongRecord(3, log, int64(len(log))), int64(0)
			for piece := range slices.Chunk(log[:r.length], int(size)+1) {
				r.add(piece, offset)
				offset += int64(len(piece))
			}
			return r, r.isSound()
		}
		r, ok := sound(log)
		if eachRecord(3, log, func(*record.Needle) {}) == 0 {
			return
		}
		if !ok {
			t.Fatal("a sound record is refused")
		}
		if flipped := bytes.Clone(log); r.dataTo > r.dataFrom {
			flipped[r.dataTo-1] ^= 1
			if _, ok := sound(flipped); ok {
				t.Error("changed data is accepted")
			}
		}
	})
}
