package filer

import (
	"fmt"
	"net"
	"strconv"
	"time"

	"weed/client"
)

// writeKind says what becomes of the content that is there.
type writeKind byte

const (
	replaces writeKind = iota
	appends            // the body goes behind it
	overlays           // the body goes to request.offset
)

// maxOffset is where a write may begin at most: numbers up to here are exact in every JSON reader.
const maxOffset = 1 << 53

func parseOffset(text string) (int64, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n > maxOffset {
		return 0, fmt.Errorf("%w offset %.40q: give a number of bytes from 0 to %d", errParameter, text, int64(maxOffset))
	}
	return int64(n), nil
}

// keeps reports whether old goes on as the file that it is, with the bytes of the request in it.
//
// A write at offset 0 begins the file anew, as with SeaweedFS: clients upload a file in parts, the first one at 0, in
// place of an older and perhaps longer one. Where the beginning is still missing, other parts were faster, and stay.
func (q *request) keeps(old *Entry) bool {
	switch q.kind {
	case appends:
		return true
	case overlays:
		return q.offset > 0 || len(old.Chunks) > 0 && old.Chunks[0].IsGap()
	}
	return false
}

// overlay returns a content with over in place of what is there from offset on. Chunks that are covered in part are not
// copied: what is seen of them refers to the same blobs. A gap behind the end has no blob at all.
func overlay(chunks []Chunk, offset int64, over []Chunk) []Chunk {
	if len(over) == 0 {
		return chunks
	}
	size, end := sizeOf(chunks), offset+sizeOf(over)
	all := appendSlice(make([]Chunk, 0, len(chunks)+len(over)+2), chunks, 0, offset)
	if offset > size {
		all = append(all, Chunk{Size: offset - size})
	}
	return appendSlice(append(all, over...), chunks, end, size)
}

// appendSlice appends the chunks of the bytes from one to another one, as far as there are any.
func appendSlice(to, chunks []Chunk, from, until int64) []Chunk {
	var at int64
	for i := range chunks {
		c := &chunks[i]
		if first, last := max(from, at), min(until, at+c.Size); first < last {
			to = append(to, c.Slice(first-at, last-at))
		}
		at += c.Size
	}
	return to
}

// since returns the content without what was stored before a time: gaps take its place.
func since(chunks []Chunk, begun time.Time) []Chunk {
	var left []Chunk
	var at int64
	for i := range chunks {
		if c := &chunks[i]; !c.IsGap() && c.Mtime > begun.UnixNano() {
			left = overlay(left, at, chunks[i:i+1])
		}
		at += chunks[i].Size
	}
	return left
}

func sizeOf(chunks []Chunk) (n int64) {
	for i := range chunks {
		n += chunks[i].Size
	}
	return n
}

// zeros is the source of a gap's bytes. Its reader knows how many there are.
type zeros struct{}

var zeroBytes [64 << 10]byte

// Read implements io.Reader.
func (zeros) Read(b []byte) (int, error) {
	clear(b)
	return len(b), nil
}

// Relay implements source.
func (zeros) Relay(to *net.TCPConn, n int64) (sent int64, err error) {
	for sent < n && err == nil {
		var m int
		m, err = to.Write(zeroBytes[:min(n-sent, int64(len(zeroBytes)))])
		sent += int64(m)
	}
	if err != nil {
		err = &client.ReceiverError{Err: err}
	}
	return sent, err
}

// Close implements io.Closer.
func (zeros) Close() error { return nil }
