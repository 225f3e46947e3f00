package blobapi

import (
	"bytes"
	"errors"
	"io"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httprange"
	"weed/internal/http/httpx"
	"weed/internal/http/imaging"
)

// sendResized answers a GET that wants a picture smaller than it is. It returns false when there is nothing
// to do: no such parameters, no picture, or one that is small enough.
func (s *Handler) sendResized(ctx *fasthttp.RequestCtx, p *blob.Path, c *content, r *reader) bool {
	args := ctx.QueryArgs()
	if !args.Has("width") && !args.Has("height") && !args.Has("mode") {
		return false
	}
	info, err := c.inspect()
	if err != nil {
		return false
	}
	request, err := imaging.ParseRequest(string(args.Peek("width")), string(args.Peek("height")), string(args.Peek("mode")))
	if err != nil {
		s.fail(ctx, err)
		return true
	}
	plan, ok := info.Plan(request)
	if !ok {
		return false
	}
	n := *c.needle
	n.Gzipped, n.Mime = false, []byte(plan.Format().Mime())
	resized := &content{needle: &n, variant: plan.Variant(request)}
	if conditions, any := conditionsOf(&ctx.Request.Header); any {
		r.text = resized.appendTag(r.text[:0])
		switch httprange.Evaluate(string(ctx.Method()), conditions, string(r.text), shownTime(n.LastModified)) {
		case httprange.NotModified, httprange.PreconditionFailed:
			s.send(ctx, p, resized, r)
			return true
		}
	}
	source, err := c.plain()
	if err != nil {
		s.fail(ctx, err)
		return true
	}
	data, release, err := s.cfg.Images.Make(plan, source)
	_ = source.Close() // it was only read
	if errors.Is(err, imaging.ErrNotPicture) {
		return false
	}
	if err != nil {
		s.fail(ctx, err)
		return true
	}
	n.Data, resized.size = data, int64(len(data))
	release = s.cfg.Images.Watch(httpx.CutIfSlow(ctx), release)
	resized.held = &heldData{release: release}
	s.send(ctx, p, resized, r)
	if !resized.held.passed {
		release()
	}
	return true
}

// inspect reads the content's header as a picture header.
func (c *content) inspect() (imaging.Info, error) {
	if c.size > imaging.MaxFileBytes {
		return imaging.Info{}, imaging.ErrNotPicture
	}
	source, err := c.plain()
	if err != nil {
		return imaging.Info{}, err
	}
	defer func() { _ = source.Close() }() // it was only read
	return imaging.Inspect(source)
}

// plain streams the whole of the uncompressed content. c stays as it is.
func (c *content) plain() (io.ReadCloser, error) {
	d := *c
	if d.needle.Gzipped {
		if err := d.inflate(); err != nil {
			return nil, err
		}
	}
	if d.open == nil && d.blob == nil {
		return io.NopCloser(bytes.NewReader(d.needle.Data)), nil
	}
	return d.reader(0, d.size)
}

// heldData is reserved memory that a response holds until it has been sent.
type heldData struct {
	release func()
	passed  bool // the response body calls release
}

// body sets data as the response body, which releases the memory when it is closed.
func (h *heldData) body(ctx *fasthttp.RequestCtx, data []byte) {
	h.passed = true
	httpx.Hurry(ctx)
	ctx.Response.SetBodyStream(&heldReader{Reader: bytes.NewReader(data), release: h.release}, len(data))
}

type heldReader struct {
	io.Reader
	release func() // nil after Close
}

func (h *heldReader) Close() error {
	if h.release != nil {
		h.release()
		h.release = nil
	}
	return nil
}

// shownTime is the Last-Modified that is sent for a time. It is never in the future.
func shownTime(modified int64) int64 {
	if modified >= time.Now().Unix()-1 {
		return min(modified, httpx.Date())
	}
	return modified
}

// fixOrientation rotates an uploaded JPEG according to its EXIF data. These uploads are stored unchanged:
//   - content that has a Content-MD5, or that the client has compressed
//   - a picture that is too large or can't be decoded
//   - a picture with more bytes after it: it may be a video, or the first piece of a larger file
func (s *Handler) fixOrientation(w *writer) error {
	n := &w.needle
	if len(n.Data) > imaging.MaxFileBytes || !bytes.HasSuffix(n.Data, []byte("\xff\xd9")) {
		return nil
	}
	info, err := imaging.Inspect(bytes.NewReader(n.Data))
	if err != nil || info.Format != imaging.JPEG || info.Orientation == 1 {
		return nil //nolint:nilerr // it is no picture
	}
	if PairOf(n.Pairs, filerPair) != "" {
		return nil // a filer has the size and the digest of its chunks on record
	}
	source := bytes.NewReader(n.Data)
	data, release, err := s.cfg.Images.Make(info.Upright(), source)
	if errors.Is(err, imaging.ErrBusy) {
		return err
	}
	if err != nil {
		return nil //nolint:nilerr // it is stored as it came
	}
	if int64(len(data)) > s.cfg.FileSizeLimitBytes || source.Len() > 0 {
		release()
		return nil
	}
	n.Data, w.upright = data, release
	return nil
}
