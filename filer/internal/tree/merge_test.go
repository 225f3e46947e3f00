package tree

import (
	"slices"
	"testing"

	"weed/filer/codec"
	"weed/filer/internal/chunks"
	"weed/internal/blob"
)

func TestMergesKeepTheListShortAndCopyLittle(t *testing.T) {
	for name, sizeOf := range map[string]func(i int64) int64{
		"lines":              func(int64) int64 { return 100 },
		"mixed":              func(i int64) int64 { return 1 << (i * i % 13) },
		"rare large appends": func(i int64) int64 { return 10 + i%500/499*200_000 },
		"shrinking":          func(i int64) int64 { return 1 + 900_000/(i+1) },
	} {
		var list []codec.Chunk
		var size, copied int64
		for i := range int64(200_000) {
			if run := mergeableRun(list, mostMergedBytes); run != nil {
				at, merged := indexOfRun(list, run), codec.Chunk{FID: run[0].FID, Size: chunks.SizeOf(run)}
				list, copied = slices.Replace(list, at, at+len(run), merged), copied+merged.Size
			}
			list, size = append(list, codec.Chunk{FID: blob.FileID{Volume: 1, Key: blob.Key(i)}, Size: sizeOf(i)}), size+sizeOf(i)
			if int64(len(list)) > 50+size>>20 || copied > 8*size {
				t.Fatalf("%s: %d chunks for %d bytes, and %d bytes were copied", name, len(list), size, copied)
			}
		}
	}
}
