package blobapi

import (
	"bytes"
	"io"

	"github.com/valyala/fasthttp"

	"weed/internal/http/httprange"
)

// writeRanges sends several ranges as multipart/byteranges. Content-Type must be set to the type of the content.
func (c *content) writeRanges(ctx *fasthttp.RequestCtx, ranges []httprange.Range) error {
	h := &ctx.Response.Header
	m := &httprange.Multipart{
		Boundary:    httprange.NewBoundary(),
		ContentType: string(h.ContentType()),
		Size:        c.size,
		Ranges:      ranges,
	}
	if err := httprange.CheckLength(m.Length()); err != nil {
		return err
	}
	h.SetContentTypeBytes(m.AppendContentType(nil))
	ctx.Response.SetBodyStream(c.detach().rangesBody(m), int(m.Length()))
	return nil
}

// rangesBody streams the ranges of m.
func (c *content) rangesBody(m *httprange.Multipart) io.ReadCloser {
	switch {
	case c.blob == nil && c.open == nil:
		return m.Body(func(start, length int64) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(c.needle.Data[start : start+length])), nil
		})
	case c.forward:
		last := m.Ranges[len(m.Ranges)-1]
		f := &forwardRanges{content: c, end: last.Start + last.Length}
		f.Reader = m.Body(f.open)
		return f
	}
	return m.Body(c.reader)
}

// ascending reports whether each range begins after the previous range.
func ascending(ranges []httprange.Range) bool {
	for i := 1; i < len(ranges); i++ {
		if ranges[i].Start < ranges[i-1].Start+ranges[i-1].Length {
			return false
		}
	}
	return true
}

// forwardRanges is the body for a content that can only be read forward. Its ranges ascend, and share one stream.
type forwardRanges struct {
	io.Reader
	content *content
	end     int64         // of the last range
	source  io.ReadCloser // nil before the first range
	at      int64         // the position of source after the current range
}

func (f *forwardRanges) open(start, length int64) (_ io.ReadCloser, err error) {
	if f.source == nil {
		f.source, err = f.content.reader(start, f.end-start)
	} else {
		err = skip(f.source, start-f.at)
	}
	if err != nil {
		return nil, err
	}
	f.at = start + length
	return io.NopCloser(io.LimitReader(f.source, length)), nil
}

// Close ends the stream, also in the middle.
func (f *forwardRanges) Close() error {
	source := f.source
	if f.source = nil; source == nil {
		return nil
	}
	return source.Close()
}
