package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
	"time"

	"weed/internal/security/trust"

	"github.com/valyala/fasthttp"
)

// maxRedirects bounds the servers that pass one read on.
const maxRedirects = 5

// Meta is what is told about a blob along with its bytes.
type Meta struct {
	Size         int64 // bytes in this answer, -1 when the server does not tell
	Total        int64 // bytes of the whole blob: Size, or what Content-Range tells
	Offset       int64 // where in the blob this answer starts
	Mime         string
	Name         string // "" where there is none
	ETag         string // with its quotes
	LastModified time.Time
	Gzipped      bool // the bytes are a gzip stream of the content; only with DownloadOptions.AcceptGzip
	NotModified  bool // IfNoneMatch fits: there are no bytes
}

// DownloadOptions says which bytes of a blob are wanted. The zero value means all.
type DownloadOptions struct {
	// Range is a part of the blob as HTTP writes it: "bytes=0-99", "bytes=100-", "bytes=-10". Only one
	// range can be asked for. One that the blob does not have is ErrInvalid.
	Range string
	// IfNoneMatch is the ETag of a copy that the caller has.
	IfNoneMatch string
	// AcceptGzip lets a blob that is stored compressed come as it is.
	AcceptGzip bool
	// RawManifest lets a chunk manifest come as it is, as JSON, instead of the file that it describes.
	RawManifest bool
	// BytesOnly says that of what is told about a blob only Size, Total, Offset and NotModified are wanted. The rest of
	// Meta, and Header, stay empty.
	BytesOnly bool
}

// Download is an answer that is being read. It holds a connection until it is closed.
type Download struct {
	Meta
	// Header holds every field of the answer's header under its canonical name ("Content-Type"). The pairs
	// that were uploaded with a blob are among them, under their names without a prefix.
	Header map[string]string

	ctx  context.Context
	c    *Client
	cn   *conn // nil when it has been given back
	host string
	fid  string
	left int64     // of a body with a length
	r    io.Reader // of one in chunks, else nil
	err  error     // what Read returns from now on

	resumption *resumption // nil if the download is never suspended

	local io.ReadCloser // instead of cn, if the server is in this process
}

// Download opens a blob for reading. ctx covers the reading too. A failure before the first byte moves on to
// the next replica; one in the middle is an error of Read: io.ErrUnexpectedEOF or ErrUnavailable, never a
// short success. Errors: ErrNotFound, ErrInvalid, ErrUnavailable.
func (c *Client) Download(ctx context.Context, fid string, opts DownloadOptions) (*Download, error) {
	if strings.Contains(opts.Range, ",") {
		return nil, fmt.Errorf("download %s: %w", fid, invalid("more than one range: %.100q", opts.Range))
	}
	d := c.openLocal(ctx, fid, &opts)
	if d != nil {
		return d, nil
	}
	header, query := opts.header(), ""
	if opts.RawManifest {
		query = "?cm=false"
	}
	err := c.onReplicas(ctx, fid, true, func(host string, watched bool) error {
		cn, o, err := c.get(ctx, host, fid, query, header, watched)
		if err == nil {
			d, err = c.newDownload(ctx, cn, o, fid, opts.BytesOnly)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("download %s: %w", fid, err)
	}
	return d, nil
}

// Get reads a whole blob into buf[:0], which grows as needed, at most Config.MaxGetBytes (else ErrTooLarge).
// It is the fast way for small blobs. Errors are those of Download.
func (c *Client) Get(ctx context.Context, fid string, buf []byte) ([]byte, Meta, error) {
	var m Meta
	body, err := c.getInto(ctx, fid, buf, &m)
	m.Size = int64(len(body))
	m.Total = m.Size
	return body, m, err
}

// GetBytes is Get for a caller that only wants the bytes.
func (c *Client) GetBytes(ctx context.Context, fid string, buf []byte) ([]byte, error) {
	if d := c.openLocal(ctx, fid, &DownloadOptions{BytesOnly: true}); d != nil {
		defer d.Close() //nolint:errcheck // it returns nil
		if d.Size <= c.cfg.MaxGetBytes {
			body := slices.Grow(buf[:0], int(d.Size))[:d.Size]
			_, err := io.ReadFull(d, body)
			return body, err
		}
	}
	return c.getInto(ctx, fid, buf, nil)
}

// getInto is Get; m is nil if nobody wants it.
func (c *Client) getInto(ctx context.Context, fid string, buf []byte, m *Meta) ([]byte, error) {
	body := buf[:0]
	err := c.onReplicas(ctx, fid, true, func(host string, watched bool) error {
		cn, o, err := c.get(ctx, host, fid, "", nil, watched)
		if err != nil {
			return err
		}
		if m != nil {
			*m = metaOf(cn)
		}
		body, err = c.finishBody(ctx, cn, o, buf[:0], c.cfg.MaxGetBytes)
		return err
	})
	if err != nil {
		if m != nil {
			*m = Meta{}
		}
		return buf[:0], fmt.Errorf("get %s: %w", fid, err)
	}
	return body, nil
}

func (o *DownloadOptions) header() []Field {
	var h []Field
	if o.Range != "" {
		h = append(h, Field{fasthttp.HeaderRange, o.Range})
	}
	if o.IfNoneMatch != "" {
		h = append(h, Field{fasthttp.HeaderIfNoneMatch, o.IfNoneMatch})
	}
	if o.AcceptGzip {
		h = append(h, Field{fasthttp.HeaderAcceptEncoding, "gzip"})
	}
	return h
}

// get asks host for a fid, with a query or "", and follows redirects. On success the head of the answer is
// read and the status is 200, 206 or 304.
func (c *Client) get(ctx context.Context, host, fid, query string, header []Field, watched bool) (*conn, *outgoing, error) {
	if strings.ContainsAny(fid, "?#% ") {
		return nil, nil, invalid("fid %.100q", fid)
	}
	o := &outgoing{method: fasthttp.MethodGet, host: host, path: "/" + fid + query, header: header, idempotent: true, fid: fid, use: trust.Read, watched: watched}
	for range maxRedirects + 1 {
		cn, err := c.start(ctx, o)
		if err != nil {
			return nil, nil, err
		}
		switch cn.head.StatusCode() {
		case http.StatusOK, http.StatusPartialContent, http.StatusNotModified:
			return cn, o, nil
		case http.StatusMovedPermanently, http.StatusFound, http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
			from, to := &cn.host.endpoint, string(cn.head.Peek(fasthttp.HeaderLocation))
			_, err := cn.appendBody(nil, o.method, 64<<10)
			cn.finish(err == nil)
			if err = c.follow(o, from, to); err != nil {
				return nil, nil, err
			}
		default:
			return nil, nil, c.finishError(ctx, cn, o)
		}
	}
	return nil, nil, fmt.Errorf("%w: more than %d redirects", ErrUnavailable, maxRedirects)
}

func (c *Client) newDownload(ctx context.Context, cn *conn, o *outgoing, fid string, bytesOnly bool) (*Download, error) {
	if cn.head.StatusCode() == http.StatusPartialContent && len(cn.head.Peek(fasthttp.HeaderContentRange)) == 0 {
		cn.finish(false)
		return nil, c.cause(ctx, o.host, errors.New("a partial response has no range"))
	}
	if bytesOnly {
		return c.openBody(ctx, cn, o, fid)
	}
	meta, header := metaOf(cn), map[string]string{} // before an empty body gives the connection back
	for name, value := range cn.head.All() {
		header[string(name)] = string(value)
	}
	d, err := c.openBody(ctx, cn, o, fid)
	if err == nil {
		d.Meta, d.Header = meta, header
	}
	return d, err
}

// openBody returns the body of a response whose headers have been read.
func (c *Client) openBody(ctx context.Context, cn *conn, o *outgoing, fid string) (*Download, error) {
	n, err := cn.length(o.method)
	if err != nil {
		cn.finish(false)
		return nil, c.cause(ctx, o.host, err)
	}
	d := &Download{Meta: extentOf(cn), ctx: ctx, c: c, cn: cn, host: o.host, fid: fid, left: n}
	switch {
	case n == 0:
		d.end(io.EOF, true)
	case n < 0:
		d.r = &chunked{cn: cn, r: httputil.NewChunkedReader(cn.br)}
	}
	if n != 0 && c.cfg.DetachDownloads {
		if !cn.host.windows.isNear.Load() {
			d.resumption = resumptionOf(cn, o, d.Meta)
		}
		d.detach()
	}
	return d, nil
}

// Read reads the next bytes. io.EOF comes only after the last one of them.
func (d *Download) Read(p []byte) (int, error) {
	if d.err != nil || len(p) == 0 {
		return 0, d.err
	}
	if d.local != nil {
		return d.readLocal(p)
	}
	var n int
	var err error
	if d.r != nil {
		n, err = d.r.Read(p)
		if err == io.EOF {
			d.end(io.EOF, true)
			return n, io.EOF
		}
	} else {
		if err = d.cn.touch(); err == nil {
			n, err = d.cn.br.Read(p[:min(int64(len(p)), d.left)])
		}
		d.advance(int64(n))
		if d.left == 0 {
			d.end(io.EOF, true)
			return n, nil
		}
	}
	if errors.Is(err, net.ErrClosed) && d.isSuspended() {
		if err = d.resume(); err != nil || n > 0 {
			return n, err
		}
		return d.Read(p)
	}
	if err != nil {
		return n, d.fail(err)
	}
	return n, nil
}

// end gives the connection back and sets what Read returns from now on.
func (d *Download) end(err error, complete bool) {
	if d.cn != nil {
		d.cn.finish(complete)
		d.cn, d.r = nil, nil
	}
	if d.local != nil {
		_ = d.local.Close() // of what was read
		d.local = nil
	}
	d.err = err
}

// Close ends the download; what was not read is given up. It returns nil. Read and Close belong to one
// goroutine; to interrupt a Read, cancel the context.
func (d *Download) Close() error {
	if d.cn != nil || d.local != nil {
		d.end(errDownloadClosed, false)
	}
	return nil
}

var errDownloadClosed = errors.New("download is closed")

// metaOf reads the header of an answer.
func metaOf(cn *conn) Meta {
	m := extentOf(cn)
	m.describe(cn)
	return m
}

// extentOf reads which bytes an answer has.
func extentOf(cn *conn) Meta {
	h := &cn.head
	m := Meta{Size: int64(h.ContentLength()), NotModified: h.StatusCode() == http.StatusNotModified}
	if m.NotModified {
		m.Size = 0
	}
	m.Size = max(m.Size, -1)
	m.Total = m.Size
	if v := h.Peek(fasthttp.HeaderContentRange); len(v) > 0 {
		var last int64
		if _, err := fmt.Sscanf(string(v), "bytes %d-%d/%d", &m.Offset, &last, &m.Total); err != nil {
			m.Total = -1
		}
	}
	return m
}

// describe reads what else an answer tells about its blob.
func (m *Meta) describe(cn *conn) {
	h := &cn.head
	m.Mime, m.ETag = string(h.ContentType()), string(h.Peek(fasthttp.HeaderETag))
	m.Gzipped = strings.EqualFold(string(h.ContentEncoding()), "gzip")
	if v := h.Peek(fasthttp.HeaderLastModified); len(v) > 0 {
		m.LastModified, _ = fasthttp.ParseHTTPDate(v) // a date that is none stays zero
	}
	if v := h.Peek(fasthttp.HeaderContentDisposition); len(v) > 0 {
		if _, params, err := mime.ParseMediaType(string(v)); err == nil {
			m.Name = params["filename"]
		}
	}
}
