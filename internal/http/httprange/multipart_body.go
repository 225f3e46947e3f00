package httprange

import "io"

// An Opener returns a stream of exactly length bytes of a content, from start on.
type Opener func(start, length int64) (io.ReadCloser, error)

// A Body streams a Multipart. It opens a range only after it has read and closed the previous range.
type Body struct {
	layout *Multipart
	open   Opener
	next   int    // index of the next range
	text   []byte // boundary and part headers, which are read before part
	part   io.ReadCloser
}

// Body returns the body. Nothing is opened yet.
func (m *Multipart) Body(open Opener) *Body { return &Body{layout: m, open: open} }

// Begin opens the first range, so that a caller can see an error before it sends the status. Without Begin, the first Read opens that range.
func (b *Body) Begin() error { return b.openNext() }

func (b *Body) openNext() error {
	r := b.layout.Ranges[b.next]
	part, err := b.open(r.Start, r.Length)
	if err != nil {
		return err
	}
	b.part, b.text = part, b.layout.appendPartHeader(b.text[:0], b.next)
	b.next++
	return nil
}

// Read implements io.Reader.
func (b *Body) Read(p []byte) (int, error) {
	for {
		switch {
		case len(b.text) > 0:
			n := copy(p, b.text)
			b.text = b.text[n:]
			return n, nil
		case b.part != nil:
			n, err := b.part.Read(p)
			if err == io.EOF {
				err = b.Close()
			}
			if n > 0 || err != nil {
				return n, err
			}
		case b.next < len(b.layout.Ranges):
			if err := b.openNext(); err != nil {
				return 0, err
			}
		case b.next == len(b.layout.Ranges):
			b.text = b.layout.appendEnd(nil)
			b.next++
		default:
			return 0, io.EOF
		}
	}
}

// Close closes the range that is open.
func (b *Body) Close() error {
	part := b.part
	if b.part = nil; part == nil {
		return nil
	}
	return part.Close()
}
