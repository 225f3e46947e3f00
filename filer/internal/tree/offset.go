package tree

import (
	"time"

	"weed/filer/codec"
	"weed/filer/internal/chunks"
)

// WriteKind says what becomes of the content that is there.
type WriteKind byte

const (
	Replaces WriteKind = iota
	Appends            // the body goes behind it
	Overlays           // the body goes to request.offset
)

// Keeps reports whether old goes on as the file that it is, with the bytes of the request in it.
//
// A write at offset 0 begins the file anew, as with SeaweedFS: clients upload a file in parts, the first one at 0, in
// place of an older and perhaps longer one. Where the beginning is still missing, other parts were faster, and stay.
func (q *Write) Keeps(old *Entry) bool {
	switch q.Kind {
	case Appends:
		return true
	case Overlays:
		return q.Offset > 0 || len(old.Chunks) > 0 && old.Chunks[0].IsGap()
	}
	return false
}

// overlay returns a content with over in place of what is there from offset on. Chunks that are covered in part are not
// copied: what is seen of them refers to the same blobs. A gap behind the end has no blob at all.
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

// appendSlice appends the chunks of the bytes from one to another one, as far as there are any.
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

// since returns the content without what was stored before a time: gaps take its place.
func since(list []codec.Chunk, begun time.Time) []codec.Chunk {
	var left []codec.Chunk
	var at int64
	for i := range list {
		if c := &list[i]; !c.IsGap() && c.Mtime > begun.UnixNano() {
			left = overlay(left, at, list[i:i+1])
		}
		at += list[i].Size
	}
	return left
}
