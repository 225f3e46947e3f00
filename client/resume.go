package client

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"
)

// resumption is what a download needs to continue after its connection was closed for its window: see windows.
type resumption struct {
	*readState
	request outgoing // without Range and conditions
	etag    string
	end     int64 // offset in the blob after the last byte of the download
}

// resumptionOf returns nil if a range request can't continue the response whose head cn has read.
func resumptionOf(cn *conn, o *outgoing, m Meta) *resumption {
	h := &cn.head
	etag := string(h.Peek(fasthttp.HeaderETag))
	isOneRange := h.StatusCode() == http.StatusPartialContent && len(h.Peek(fasthttp.HeaderContentRange)) > 0 && m.Total >= 0
	if h.StatusCode() != http.StatusOK && !isOneRange || m.Size <= 0 || !strings.HasPrefix(etag, `"`) ||
		len(h.ContentEncoding()) > 0 || string(h.Peek(fasthttp.HeaderAcceptRanges)) != "bytes" {
		return nil
	}
	r := &resumption{request: *o, etag: etag, end: m.Offset + m.Size}
	r.request.header = slices.DeleteFunc(slices.Clone(o.header), func(f Field) bool {
		return strings.EqualFold(f.Name, fasthttp.HeaderRange) || strings.HasPrefix(strings.ToLower(f.Name), "if-")
	})
	r.request.watched, r.request.answerField, r.request.resumes = false, nil, true
	return r
}

// detach frees the slot of the download's connection, and counts its window.
func (d *Download) detach() {
	var p *readState
	if d.resumption != nil {
		p = &readState{at: d.c.pool.now()}
		d.resumption.readState = p
	}
	d.cn.host.detach(d.cn, p)
}

// advance records that the reader has taken n bytes of a body with a length.
func (d *Download) advance(n int64) {
	if d.left -= n; d.resumption != nil {
		d.resumption.add(n, d.c.pool.now)
	}
}

func (d *Download) isSuspended() bool { return d.resumption != nil && d.resumption.suspended.Load() }

// resume requests the remaining bytes of a suspended download. If the blob has changed or is gone, the download fails as if its
// connection had broken.
func (d *Download) resume() error {
	timeout := d.cn.ioTimeout
	d.cn.finish(false)
	d.cn = nil
	r := d.resumption
	o, from := r.request, r.end-d.left
	o.header = append(slices.Clip(o.header), Field{fasthttp.HeaderRange, fmt.Sprintf("bytes=%d-%d", from, r.end-1)})
	cn, err := d.c.start(d.ctx, &o)
	if err != nil {
		return d.fail(err)
	}
	d.cn = cn
	cn.setTimeout(timeout)
	status, m := cn.head.StatusCode(), extentOf(cn)
	if status != http.StatusPartialContent || string(cn.head.Peek(fasthttp.HeaderETag)) != r.etag || m.Offset != from || m.Size != d.left {
		return d.fail(fmt.Errorf("the blob changed while its download was paused (status %d)", status))
	}
	d.detach()
	return nil
}
