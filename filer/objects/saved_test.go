package objects

import (
	"slices"
	"testing"

	"weed/filer/codec"
	"weed/internal/blob"
)

// A backup must see each blob that a deletion would see.
func FuzzChunkReader(f *testing.F) {
	withACL := sample()
	withACL.ACL, withACL.lineage.generation = "public-read", 7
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

func TestChunkReaderAllocatesNothing(t *testing.T) {
	o := sample()
	o.ACL, o.lineage.generation, o.content = "public-read", 7, content{chunks: []codec.Chunk{{FID: blob.FileID{Volume: 1, Key: 2, Cookie: 3}}}}
	head, _ := o.encode()
	var r ChunkReader
	if n := testing.AllocsPerRun(100, func() { r.Blobs(head) }); n > 0 || !slices.Equal(r.Blobs(head), o.content.chunks) {
		t.Errorf("%v allocations for %+v", n, r.Blobs(head))
	}
}
