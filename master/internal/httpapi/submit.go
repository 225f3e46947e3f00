package httpapi

import (
	"bytes"
	"errors"
	"strconv"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/cluster/trace"
	"weed/internal/http/httpx"
	"weed/master/internal/submit"
)

// passedHeaders are the headers that /submit passes on to the volume server, besides the headers that begin with pairPrefix.
var passedHeaders = [...][]byte{[]byte("Content-Encoding"), []byte("Content-Disposition"), []byte("Content-Md5")}

var pairPrefix = []byte("Seaweed-")

// serveSubmit answers POST /submit: it assigns a fid and passes the body unchanged to a volume server. A body that
// is too large for one blob is stored in chunks.
func (h blobRoutes) serveSubmit(ctx *fasthttp.RequestCtx) {
	w, err := h.readWrite(ctx, true)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	body, large, err := httpx.ReadOrStream(ctx, h.api.Submits, h.api.cfg.Cut.BlobBytes)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	if large != nil {
		h.api.submitLarge(ctx, large)
		return
	}
	defer body.Release()
	var buf [8]client.Field
	request := client.Request{
		ContentType: httpx.View(ctx.Request.Header.ContentType()), Header: putHeaders(ctx, buf[:0]), Body: body.Bytes,
	}
	var args *fasthttp.Args
	if len(ctx.URI().QueryString()) > 0 {
		args = ctx.QueryArgs()
	}
	s, err := h.Submit.PutBlob(w, &request, args)
	err = h.orSlowDown(err)
	if _, wasRefused := errors.AsType[*submit.OtherAnswer](err); !wasRefused { // a volume server has judged the request itself
		h.noteFailure(ctx, w, err)
	}
	h.api.answerSubmit(ctx, &s, err)
}

// putHeaders appends the headers that go on to the volume server, as views of the request.
func putHeaders(ctx *fasthttp.RequestCtx, dst []client.Field) []client.Field {
	dst = append(dst, client.Field{Name: trace.Header, Value: httpx.Trace(ctx)})
	for name, value := range ctx.Request.Header.All() {
		passed := len(name) > len(pairPrefix) && bytes.EqualFold(name[:len(pairPrefix)], pairPrefix)
		for _, p := range passedHeaders {
			passed = passed || bytes.EqualFold(name, p)
		}
		if passed {
			dst = append(dst, client.Field{Name: httpx.View(name), Value: httpx.View(value)})
		}
	}
	return dst
}

// answerSubmit tells the client what was stored, or why it was not.
func (api *Server) answerSubmit(ctx *fasthttp.RequestCtx, s *submit.Submission, err error) {
	var refused *submit.OtherAnswer
	switch {
	case errors.As(err, &refused):
		if refused.Status == fasthttp.StatusServiceUnavailable {
			ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, "1")
		}
		httpx.RawJSON(ctx, refused.Status, refused.Answer)
		return
	case err != nil:
		api.fail(ctx, err)
		return
	}
	if httpx.Pretty(ctx) {
		httpx.JSON(ctx, fasthttp.StatusCreated, s)
		return
	}
	var buf [512]byte
	b := append(append(buf[:0], `{"fid":"`...), s.FID...)
	b = httpx.AppendString(append(b, `","fileName":`...), s.FileName)
	b = httpx.AppendString(append(b, `,"fileUrl":`...), s.FileURL)
	b = strconv.AppendInt(append(b, `,"size":`...), s.Size, 10)
	b = httpx.AppendString(append(b, `,"eTag":`...), s.ETag)
	httpx.RawJSON(ctx, fasthttp.StatusCreated, append(b, '}'))
}
