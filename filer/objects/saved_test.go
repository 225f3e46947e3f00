package objects

import (
	"slices"
	"testing"

	"weed/filer/codec"
)

// A backup must see each blob that a deletion would see.
func FuzzChunkReader(f *testing.F) {
	withACL := sample()
	withACL.ACL = "public-read"
	for _, o := range []*Object{sample(), withACL, striped(1), striped(20)} {
		head, body := o.encode()
		f.Add(head)
		f.Add(body)
	}
	var r ChunkReader
	f.Fuzz(func(t *testing.T, value []byte) {
		got := codec.FIDs(r.Blobs(value))
		if want, err := FIDs(value); err == nil && !slices.Equal(got, want) {
			t.Errorf("the blobs are %v, want %v", got, want)
		}
	})
}
