package blobapi

import (
	"bytes"
	"io"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httprange"
	"weed/internal/http/upload"
	"weed/storage"
	"weed/volume/internal/httperr"
)

// content is what a GET sends. Its data is in the needle in memory, on disk in blob, or produced by open.
type content struct {
	needle *storage.Needle
	blob   *storage.Blob
	// open streams length bytes from start on. It is set for content that is neither in memory nor in one needle.
	open func(start, length int64) (io.ReadCloser, error)
	// forward says that open has to read everything before start.
	forward bool
	size    int64     // length in bytes as it is sent when no range is asked for
	variant string    // distinguishes the entity tag from the blob's tag, if the content was derived from the blob
	held    *heldData // the reservation for needle.Data, if there is one
	// several says that the needle holds a gzip stream of more than one member.
	several bool
	// onFailure hears that blob has turned bad during its download. It may be nil.
	onFailure func(error)
}

// Header names in the spelling that fasthttp looks for, so that it need not normalise them.
var (
	headerETag              = []byte(fasthttp.HeaderETag)
	headerLastModified      = []byte(fasthttp.HeaderLastModified)
	headerAcceptRanges      = []byte(fasthttp.HeaderAcceptRanges)
	headerAcceptEncoding    = []byte(fasthttp.HeaderAcceptEncoding)
	headerContentMD5        = []byte("Content-Md5")
	headerContentRange      = []byte(fasthttp.HeaderContentRange)
	headerDisposition       = []byte(fasthttp.HeaderContentDisposition)
	headerIfMatch           = []byte(fasthttp.HeaderIfMatch)
	headerIfNoneMatch       = []byte(fasthttp.HeaderIfNoneMatch)
	headerIfModifiedSince   = []byte(fasthttp.HeaderIfModifiedSince)
	headerIfUnmodifiedSince = []byte(fasthttp.HeaderIfUnmodifiedSince)
	headerIfRange           = []byte(fasthttp.HeaderIfRange)
	headerRange             = []byte(fasthttp.HeaderRange)
	headerVary              = []byte(fasthttp.HeaderVary)
	valueBytes              = []byte("bytes")
)

// send responds with the content: it evaluates conditions first, then ranges. Headers that describe the blob are set only when nothing can
// fail any more, so that an error response never carries them.
func (s *Handler) send(ctx *fasthttp.RequestCtx, p *blob.Path, c *content, r *reader) {
	n, h := c.needle, &ctx.Response.Header
	coded, err := c.goesCoded(&ctx.Request.Header)
	if err != nil {
		s.fail(ctx, err)
		return
	}
	r.text = c.appendTag(r.text[:0])
	etagBytes := len(r.text)
	modified := shownTime(n.LastModified)
	outcome := httprange.Full
	conditions, any := conditionsOf(&ctx.Request.Header)
	if any {
		outcome = httprange.Evaluate(string(ctx.Method()), conditions, string(r.text), modified)
	}
	if outcome == httprange.PreconditionFailed {
		s.fail(ctx, httperr.ErrPrecondition)
		return
	}
	if outcome != httprange.NotModified {
		if coded && outcome == httprange.Partial {
			// Ranges count bytes of the plain form. If-Range has the tag of the plain form, or a time, which both forms share.
			if len(conditions.IfRange) > 0 && conditions.IfRange[0] != '"' {
				outcome = httprange.Full
			} else {
				coded = false
			}
		}
		if err := s.sendBody(ctx, p, c, coded, outcome == httprange.Partial, &conditions); err != nil {
			s.fail(ctx, err)
			return
		}
		r.text = appendName(r.text[:etagBytes], ctx, p, n)
		if len(r.text) > etagBytes {
			h.SetCanonical(headerDisposition, r.text[etagBytes:])
		}
	} else {
		ctx.SetStatusCode(fasthttp.StatusNotModified)
	}
	setPairs(h, n.Pairs)
	if coded {
		r.text = append(r.text[:etagBytes-1], gzipTagEnd...)
		etagBytes = len(r.text)
	}
	h.SetCanonical(headerETag, r.text[:etagBytes])
	if modified > 0 {
		r.text = httprange.AppendDate(r.text[:etagBytes], modified)
		h.SetCanonical(headerLastModified, r.text[etagBytes:])
	}
	h.SetCanonical(headerAcceptRanges, valueBytes)
	if n.Gzipped {
		h.SetCanonical(headerVary, headerAcceptEncoding)
	}
}

// gzipTagEnd ends the entity tag of the compressed form of a blob. The rest equals the tag of the plain form.
const gzipTagEnd = `-gzip"`

// goesCoded reports whether the client gets the content compressed, as it is stored, unless it asks for a range. Many clients read only the
// first member of a gzip stream, so a stream with several members is sent uncompressed.
func (c *content) goesCoded(h *fasthttp.RequestHeader) (bool, error) {
	if !c.needle.Gzipped || !acceptsGzip(h.PeekCanonical(headerAcceptEncoding)) {
		return false, nil
	}
	err := c.findMembers()
	return !c.several, err
}

// appendTag appends the entity tag of the content's plain form.
func (c *content) appendTag(dst []byte) []byte {
	dst = appendETag(dst, c.needle.Checksum)
	if c.variant != "" {
		dst = append(append(dst[:len(dst)-1], c.variant...), '"')
	}
	return dst
}

// conditionsOf collects the conditional headers and Range. any is false if there are none, which is the common case.
func conditionsOf(h *fasthttp.RequestHeader) (c httprange.Conditions, any bool) {
	c = httprange.Conditions{
		IfMatch:           peekTags(h, headerIfMatch),
		IfNoneMatch:       peekTags(h, headerIfNoneMatch),
		IfModifiedSince:   h.PeekCanonical(headerIfModifiedSince),
		IfUnmodifiedSince: h.PeekCanonical(headerIfUnmodifiedSince),
		Range:             h.PeekCanonical(headerRange),
	}
	if len(c.IfMatch)+len(c.IfNoneMatch)+len(c.IfModifiedSince)+len(c.IfUnmodifiedSince)+len(c.Range) == 0 {
		return c, false
	}
	c.IfRange = h.PeekCanonical(headerIfRange)
	return c, true
}

// peekTags returns a list of entity tags, whose lines form one list (RFC 9110 section 5.3). Both forms of a blob count as
// the same: a tag of the compressed form becomes the tag of the plain form.
func peekTags(h *fasthttp.RequestHeader, name []byte) []byte {
	tags := h.PeekCanonical(name)
	if len(tags) == 0 {
		return nil
	}
	if lines := h.PeekAll(string(name)); len(lines) > 1 {
		tags = bytes.Join(lines, []byte(", "))
	}
	if bytes.Contains(tags, []byte(gzipTagEnd)) {
		tags = bytes.ReplaceAll(tags, []byte(gzipTagEnd), []byte{'"'})
	}
	return tags
}

// sendBody evaluates ranges and sets the body, compressed if coded. After an error it leaves no body, and sets Content-Range for a 416.
func (s *Handler) sendBody(ctx *fasthttp.RequestCtx, p *blob.Path, c *content, coded, partial bool, conditions *httprange.Conditions) error {
	h := &ctx.Response.Header
	c.setType(h, p)
	if c.needle.Gzipped && !coded {
		if err := c.inflate(); err != nil {
			return err
		}
	}
	var ranges []httprange.Range
	if partial {
		var err error
		if ranges, err = httprange.Parse(conditions.Range, c.size); err != nil {
			h.SetCanonical(headerContentRange, httprange.AppendUnsatisfied(nil, c.size))
			return err
		}
	}
	if c.forward && len(ranges) > 1 && !ascending(ranges) {
		ranges = nil // RFC 9110 section 14.2: a server may ignore Range
	}
	switch len(ranges) {
	case 0:
		if err := c.write(ctx, 0, c.size); err != nil {
			return err
		}
	case 1:
		if err := c.write(ctx, ranges[0].Start, ranges[0].Length); err != nil {
			return err
		}
		ctx.SetStatusCode(fasthttp.StatusPartialContent)
		h.SetCanonical(headerContentRange, httprange.AppendContentRange(nil, ranges[0], c.size))
	default:
		if err := c.writeRanges(ctx, ranges); err != nil {
			return err
		}
		ctx.SetStatusCode(fasthttp.StatusPartialContent)
	}
	if coded {
		h.SetContentEncoding("gzip")
	}
	return nil
}

// setType sets Content-Type: the stored one, else what the name's extension means, else what the first bytes
// look like.
func (c *content) setType(h *fasthttp.ResponseHeader, p *blob.Path) {
	n := c.needle
	if safeMime(n.Mime) {
		h.SetContentTypeBytes(n.Mime)
		return
	}
	mime := ""
	if p.Name != "" {
		mime = upload.TypeByName(p.Name)
	} else if len(n.Name) > 0 {
		mime = upload.TypeByName(n.Name)
	}
	if mime == "" && p.Ext != "" {
		mime = upload.TypeByName(p.Ext)
	}
	if mime == "" {
		mime = c.sniff()
	}
	h.SetContentType(mime)
}

const (
	sniffBytes  = 512 // all that upload.Sniff looks at
	defaultMime = "application/octet-stream"
)

// sniff guesses the type from the first bytes of the content.
func (c *content) sniff() string {
	n := c.needle
	if n.Gzipped {
		return upload.Sniff(c.inflatedHead(sniffBytes))
	}
	if c.blob == nil {
		return upload.Sniff(n.Data)
	}
	b := make([]byte, min(c.blob.DataSize(), sniffBytes))
	if _, err := c.blob.ReadAt(b, 0); err != nil {
		return defaultMime
	}
	return upload.Sniff(b)
}

// appendName appends a Content-Disposition where the blob or the path has a name, or the client wants to
// download. A name in the path counts before the stored one.
func appendName(dst []byte, ctx *fasthttp.RequestCtx, p *blob.Path, n *storage.Needle) []byte {
	download := len(ctx.URI().QueryString()) > 0 && IsTrue(ctx.QueryArgs().Peek("dl"))
	name := n.Name
	if p.Name != "" {
		name = cleanName(p.Name)
	}
	if len(name) == 0 && !download {
		return dst
	}
	return appendDisposition(dst, download, name)
}

// write sets length bytes from start on as the response body.
func (c *content) write(ctx *fasthttp.RequestCtx, start, length int64) error {
	if err := httprange.CheckLength(length); err != nil {
		return err
	}
	if ctx.IsHead() {
		ctx.Response.SkipBody = true
		ctx.Response.Header.SetContentLength(int(length))
		return nil
	}
	if c.held != nil {
		c.held.body(ctx, c.needle.Data[start:start+length])
		return nil
	}
	if c.open == nil && c.blob == nil {
		ctx.Response.SetBody(c.needle.Data[start : start+length])
		return nil
	}
	body, err := c.reader(start, length)
	if err != nil {
		return err
	}
	ctx.Response.SetBodyStream(body, int(length))
	return nil
}

// reader returns a stream of length bytes from start on.
func (c *content) reader(start, length int64) (io.ReadCloser, error) {
	if c.open != nil {
		return c.open(start, length)
	}
	return c.openBlob(start, length)
}

// detach returns a content whose bytes outlive the request's scratch memory.
func (c *content) detach() *content {
	d := *c
	if d.blob == nil && d.open == nil {
		n := *c.needle
		n.Data = append([]byte(nil), n.Data...)
		d.needle = &n
	}
	return &d
}
