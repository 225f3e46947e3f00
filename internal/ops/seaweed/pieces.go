package seaweed

import (
	"cmp"
	"container/heap"
	"slices"
)

// piece is a part of a file's content. The pieces of a file lie behind each other without gaps.
type piece struct {
	fid        string // "" for a gap, which reads as zeros
	etag       string
	modified   int64
	size       int64
	skip, blob int64 // bytes of the blob before those of the piece, and all of them; 0 and 0 if the piece is the blob
}

// newestFirst is a heap of chunks. Where two have one time, the later key counts, as SeaweedFS has it.
type newestFirst []*chunk

func (h newestFirst) Len() int      { return len(h) }
func (h newestFirst) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h newestFirst) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[j].modified, h[i].modified), cmp.Compare(h[j].key, h[i].key)) < 0
}
func (h *newestFirst) Push(c any) { *h = append(*h, c.(*chunk)) }
func (h *newestFirst) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// resolve returns what a reader sees of chunks that may overlap, of a file of at least size bytes. It goes through the
// file from front to back, with the chunks that cover the place in a heap, so a million of them take no long time.
func resolve(chunks []chunk, size int64) (pieces []piece) {
	byOffset := make([]*chunk, 0, len(chunks))
	for i := range chunks {
		if chunks[i].size > 0 {
			byOffset = append(byOffset, &chunks[i])
		}
	}
	slices.SortFunc(byOffset, func(a, b *chunk) int { return cmp.Compare(a.offset, b.offset) })

	var covering newestFirst
	var at int64
	var last *chunk // of the last piece
	add := func(c *chunk, end int64) {
		switch {
		case end == at:
			return
		case len(pieces) > 0 && last == c:
			pieces[len(pieces)-1].size += end - at
		case c == nil:
			pieces = append(pieces, piece{size: end - at})
		default:
			pieces = append(pieces, piece{fid: c.fid, etag: c.etag, modified: c.modified, size: end - at, skip: at - c.offset, blob: c.size})
		}
		last, at = c, end
	}
	for {
		for len(covering) > 0 && covering[0].offset+covering[0].size <= at {
			heap.Pop(&covering)
		}
		for len(byOffset) > 0 && byOffset[0].offset <= at {
			heap.Push(&covering, byOffset[0])
			byOffset = byOffset[1:]
		}
		for len(covering) > 0 && covering[0].offset+covering[0].size <= at {
			heap.Pop(&covering)
		}
		var now *chunk
		end := max(at, size)
		if len(covering) > 0 {
			now = covering[0]
			end = now.offset + now.size
		}
		if len(byOffset) > 0 && (now == nil || byOffset[0].offset < end) {
			end = byOffset[0].offset
		} else if now == nil {
			add(nil, end)
			break
		}
		add(now, end)
	}
	for i := range pieces {
		if p := &pieces[i]; p.skip == 0 && p.size == p.blob {
			p.blob = 0
		}
	}
	return pieces
}
