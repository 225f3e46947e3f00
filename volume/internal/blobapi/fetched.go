package blobapi

import (
	"context"
	"io"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/http/httpx"
)

// notAnswered are the headers of another server's response that belong to the connection, and are not copied.
var notAnswered = map[string]bool{
	fasthttp.HeaderConnection: true, fasthttp.HeaderTransferEncoding: true, fasthttp.HeaderDate: true, fasthttp.HeaderServer: true,
	fasthttp.HeaderContentLength: true, "Keep-Alive": true,
}

// fetched is another server's response to a read. Its body is streamed.
type fetched struct {
	download
	status      int
	fields      []client.Field
	interrupted func() // is called if the other server does not send the whole body; it may be nil
}

// fetch calls open, which sends the request. The caller sends or closes the response.
func fetch(request *client.Request, open func(context.Context) (int, *client.Download, error)) (_ *fetched, err error) {
	ctx, cancel := context.WithCancel(context.Background())
	f := &fetched{download: download{cancel: cancel}}
	request.AnswerField = func(name, value []byte) {
		if !notAnswered[string(name)] {
			f.fields = append(f.fields, client.Field{Name: string(name), Value: string(value)})
		}
	}
	// Only the wait for the headers has a deadline, because the reader may be slow.
	deadline := time.AfterFunc(passTimeout, cancel)
	defer deadline.Stop()
	if f.status, f.Download, err = open(ctx); err != nil {
		cancel()
		return nil, err
	}
	return f, nil
}

// send gives the response to this server's client.
func (f *fetched) send(ctx *fasthttp.RequestCtx) {
	ctx.SetStatusCode(f.status)
	ctx.Response.Header.SetNoDefaultContentType(true)
	for _, field := range f.fields {
		if f.status != fasthttp.StatusNotModified || field.Name != fasthttp.HeaderContentType { // which nobody has sent
			ctx.Response.Header.Add(field.Name, field.Value) // Vary may have several lines
		}
	}
	switch {
	case ctx.IsHead():
		ctx.Response.SkipBody = true
		ctx.Response.Header.SetContentLength(int(f.Size))
		_ = f.Close()
	case f.Size < 0:
		httpx.Unsized(ctx, f)
	default:
		ctx.Response.SetBodyStream(f, int(f.Size))
	}
}

// Read implements io.Reader.
func (f *fetched) Read(b []byte) (int, error) {
	n, err := f.Download.Read(b)
	if err != nil && err != io.EOF && f.interrupted != nil {
		f.interrupted()
		f.interrupted = nil
	}
	return n, err
}
