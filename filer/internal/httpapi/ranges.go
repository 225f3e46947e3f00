package httpapi

import (
	"io"

	"weed/internal/httprange"
)

// rangesBody is a multipart/byteranges body. It opens each range only when that range is read.
type rangesBody struct {
	open   func(start, length int64) (io.ReadCloser, error)
	layout httprange.Multipart
	next   int    // index of the next range
	text   []byte // boundary and part headers, which are read before part
	part   io.ReadCloser
}

// begin starts the next range. part is the content of that range.
func (b *rangesBody) begin(part io.ReadCloser) {
	b.part, b.text = part, b.layout.AppendPartHeader(b.text[:0], b.next)
	b.next++
}

// Read implements io.Reader.
func (b *rangesBody) Read(p []byte) (int, error) {
	for {
		if len(b.text) > 0 {
			n := copy(p, b.text)
			b.text = b.text[n:]
			return n, nil
		}
		if b.part != nil {
			n, err := b.part.Read(p)
			if err == io.EOF {
				err = b.Close()
			}
			if n > 0 || err != nil {
				return n, err
			}
			continue
		}
		switch ranges := b.layout.Ranges; {
		case b.next < len(ranges):
			part, err := b.open(ranges[b.next].Start, ranges[b.next].Length)
			if err != nil {
				return 0, err
			}
			b.begin(part)
		case b.next == len(ranges):
			b.text = b.layout.AppendEnd(nil)
			b.next++
		default:
			return 0, io.EOF
		}
	}
}

// Close implements io.Closer.
func (b *rangesBody) Close() error {
	part := b.part
	if b.part = nil; part == nil {
		return nil
	}
	return part.Close()
}
