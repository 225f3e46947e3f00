package tree

import (
	"time"

	"weed/filer/codec"
	"weed/filer/internal/chunks"
)

// WriteKind says what a write does with the existing content.
type WriteKind byte

// The kinds of write.
const (
	Replaces WriteKind = iota
	Appends            // the body is added at the end
	Overlays           // the body is written at Write.Offset
)

// Keeps reports whether the write modifies old instead of replacing it.
//
// A write at offset 0 starts the file from scratch, as in SeaweedFS. Clients upload a file in parts, starting at 0, to replace an older file that may
// be longer. If the beginning of old is still a gap, other parts of the same upload arrived first, and they are kept.
func (q *Write) Keeps(old *Entry) bool {
	switch q.Kind {
	case Appends:
		return true
	case Overlays:
		return q.Offset > 0 || len(old.Chunks) > 0 && old.Chunks[0].IsGap()
	}
	return false
}

// overlay returns the content list with over written at offset. Partly covered chunks are not copied: their visible parts refer to the same blobs. If
// offset is past the end, the space in between becomes a gap, which has no blob.
func overlay(list []codec.Chunk, offset int64, over []codec.Chunk) []codec.Chunk {
	if len(over) == 0 {
		return list
	}
	size, end := chunks.SizeOf(list), offset+chunks.SizeOf(over)
	all := appendSlice(make([]codec.Chunk, 0, len(list)+len(over)+2), list, 0, offset)
	if offset > size {
		all = append(all, codec.Chunk{Size: offset - size})
	}
	return appendSlice(append(all, over...), list, end, size)
}

// appendSlice appends the parts of list that cover the byte range [from, until).
func appendSlice(to, list []codec.Chunk, from, until int64) []codec.Chunk {
	var at int64
	for i := range list {
		c := &list[i]
		if first, last := max(from, at), min(until, at+c.Size); first < last {
			to = append(to, c.Slice(first-at, last-at))
		}
		at += c.Size
	}
	return to
}

// between returns the content with gaps in place of the chunks that were stored before begun, or that a wrong clock has dated after end.
func between(list []codec.Chunk, begun, end time.Time) []codec.Chunk {
	var left []codec.Chunk
	var at int64
	for i := range list {
		if c := &list[i]; !c.IsGap() && c.Mtime > begun.UnixNano() && c.Mtime <= end.UnixNano() {
			left = overlay(left, at, list[i:i+1])
		}
		at += list[i].Size
	}
	return left
}
