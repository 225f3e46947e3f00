package blobapi

import (
	"bytes"
	"context"
	"crypto/md5" //nolint:gosec // Content-MD5 is what RFC 1864 and the clients of this API use
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"io"
	"strconv"
	"sync"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/http/upload"
	"weed/replica"
	"weed/replication"
	"weed/storage"
	"weed/volume/internal/core"
	"weed/volume/internal/httperr"
)

// FormOverheadBytes is how much longer than the blob a multipart body may be.
const FormOverheadBytes = 64 << 10

// keySlack is how far a new key may exceed the last key that this server has heard of. Masters may have leased more keys since. Without a
// bound, one put with a high key would use up the sequence, because masters raise the sequence above all keys in use.
const keySlack = 1 << 40

// writer is the scratch memory of one PUT.
type writer struct {
	needle  storage.Needle
	hashed  bool    // the client has a digest of the content, which must not change then
	durable bool    // it is synced, whatever the policy
	begun   bool    // see hasBegun
	wanted  *wanted // nil without conditions
	// keepsChunks says that the chunks of a replaced manifest are not deleted (cm=false).
	keepsChunks bool

	body *httpx.Body // nil for a put from this process
	gzip []byte      // the content's compressed form
	text []byte
	// upright releases the memory of a rotated picture. It is nil if no picture was rotated.
	upright func()
}

var writers = sync.Pool{New: func() any { return new(writer) }}

// release gives back what w holds.
func (s *Handler) release(w *writer) {
	w.needle, w.hashed, w.durable, w.begun, w.wanted, w.body = storage.Needle{}, false, false, false, nil, nil
	w.keepsChunks = false
	if w.upright != nil {
		w.upright()
		w.upright = nil
	}
	writers.Put(w)
}

// put answers PUT and POST of a blob: the body, a form's file or the body itself, becomes a needle.
func (s *Handler) put(ctx *fasthttp.RequestCtx, path []byte) {
	if isFragment(ctx) {
		if err := s.putFragment(ctx, path); err != nil {
			s.fail(ctx, err)
		}
		return
	}
	p, v, ok := s.find(ctx, path)
	if !ok {
		return
	}
	begun := hasBegun(ctx, v)
	if err := s.admit(v, &p, begun); err != nil { // before the body comes over the network for nothing
		s.fail(ctx, err)
		return
	}
	body, err := httpx.ReadBody(ctx, s.cfg.Budget, s.cfg.FileSizeLimitBytes+FormOverheadBytes)
	if err != nil {
		s.fail(ctx, err)
		return
	}
	defer body.Release()
	if httpx.Abandoned(ctx) { // the blob has gone elsewhere, or a newer one was put meanwhile
		s.fail(ctx, httperr.ErrAbandoned)
		return
	}
	if s.passOn(ctx, p.Volume, body.Bytes) {
		return
	}
	w := writers.Get().(*writer)
	defer s.release(w)
	w.body, w.begun = body, begun
	var size int64
	if err = s.fill(ctx, w, &p, body.Bytes); err == nil {
		size, err = s.keep(v, &p, w)
	}
	if errors.Is(err, replication.ErrNotPrimary) && s.passOn(ctx, p.Volume, body.Bytes) {
		return
	}
	if err != nil {
		s.fail(ctx, err)
		return
	}
	w.answer(ctx, size)
}

// admit refuses a put that this volume can't take, whatever its content.
func (s *Handler) admit(v *replica.Volume, p *blob.Path, begun bool) error {
	if last := s.masters.LastKey(); last > 0 && uint64(p.Key) > last+keySlack {
		if _, there := v.SizeOf(p.Key); !there {
			return httperr.ErrKey
		}
	}
	if err := v.CheckPutOf(p.Key, begun); err != nil && s.node.Leads(p.Volume) {
		s.noteRefusal(v, err)
		return err
	}
	return s.checkPeerSpace(v)
}

// keep stores a blob, whose content is in w as the client sent it, and returns the length of that in bytes.
func (s *Handler) keep(v *replica.Volume, p *blob.Path, w *writer) (size int64, err error) {
	size = int64(len(w.needle.Data))
	if err = s.shape(w); err != nil {
		return 0, err
	}
	if err = checkTTL(v, w.needle.TTL); err != nil {
		return 0, err
	}
	if size >= minUncountedBytes {
		defer s.uncountIfStuck(v, w)()
	}
	var replaced *storage.Blob
	err = s.write(w.wanted, v, p, func() (err error) {
		replaced, err = v.Replace(&w.needle, replica.PutOptions{Durable: w.durable, Begun: w.begun})
		return err
	})
	if replaced != nil && !w.keepsChunks {
		// The put has succeeded, and repeating it would not find the old manifest. So the client gets no error.
		if err := s.chunks.deleteReplaced(p.FileID, replaced, &w.needle); err != nil {
			s.node.Log.Warn("chunks of a replaced manifest were not deleted", "volume", p.Volume, "error", err)
		}
	}
	return size, s.notePut(v, size, err)
}

// notePut tells the masters and the metrics what a put has changed. It returns err, the result of that put.
func (s *Handler) notePut(v *replica.Volume, size int64, err error) error {
	switch {
	case errors.Is(err, replication.ErrNotPrimary): // another server may take it
		return err
	case err != nil:
		s.noteRefusal(v, err)
		return err
	}
	if v.ReadOnly() != 0 { // it has just grown to the size limit
		s.masters.ReportReadOnly(v.ID())
	}
	s.metrics.PutBytes.Add(uint64(size))
	return nil
}

// minUncountedBytes is the size from which a put pays for uncountIfStuck. Smaller puts would run out of connections before they fill a budget.
const minUncountedBytes = 16 << 10

// uncountIfStuck takes the memory of a put out of the budget if its disk is taken out of service before end is called. The put may be stuck
// there, and the other disks need the budget. Such a disk takes no further puts, so each disk keeps at most one budget's worth of memory.
func (s *Handler) uncountIfStuck(v *replica.Volume, w *writer) (end func()) {
	done := make(chan struct{})
	stop := context.AfterFunc(v.Disabled(), func() {
		defer close(done)
		w.body.Uncount()
	})
	return func() {
		if !stop() {
			<-done
		}
	}
}

// find returns the blob that a path names, and its volume. ok is false if find has sent a response.
func (s *Handler) find(ctx *fasthttp.RequestCtx, path []byte) (p blob.Path, v *replica.Volume, ok bool) {
	p, err := blob.ParsePath(path)
	if err != nil {
		s.fail(ctx, err)
		return p, nil, false
	}
	if v, ok = s.node.Store.Volume(p.Volume); !ok && s.node.AnyDiskOut() {
		s.fail(ctx, httperr.ErrDiskOut)
	} else if !ok {
		s.fail(ctx, fmt.Errorf("volume %d: %w: ask a master for /dir/lookup?volumeId=%d", p.Volume, storage.ErrNoVolume, p.Volume))
	} else if err := v.CheckOrdinary(); err != nil {
		s.fail(ctx, err)
		return p, nil, false
	}
	return p, v, ok
}

// noteRefusal is called before the response to a failed put. If the volume or its disk accepts no more puts, the master
// learns that first.
func (s *Handler) noteRefusal(v *replica.Volume, err error) {
	if errors.Is(err, storage.ErrNoSpace) {
		s.node.Store.CheckSpace()
	}
	if v.ReadOnly() != 0 {
		s.masters.AwaitKnown(v.ID())
	}
}

// fill fills w from a request.
func (s *Handler) fill(ctx *fasthttp.RequestCtx, w *writer, p *blob.Path, body []byte) error {
	h := &ctx.Request.Header
	if len(h.PeekCanonical(headerContentRange)) > 0 {
		return fmt.Errorf("%w: Content-Range: a blob is stored as a whole", core.ErrParameter) // RFC 9110 section 14.5
	}
	part, err := upload.Parse(h.ContentType(), h.PeekCanonical(headerDisposition), body)
	if err == nil && part.More {
		err = fmt.Errorf("%w: the form has several files, and a blob takes one: send each to a fid of its own", core.ErrParameter)
	}
	if err != nil {
		return err
	}
	gzipped := part.Gzipped
	if coding := h.ContentEncoding(); len(coding) > 0 && len(part.Data) == len(body) { // not a form, so the encoding applies to the content
		if gzipped, err = isGzipCoding(coding); err != nil {
			ctx.Response.Header.Set(fasthttp.HeaderAcceptEncoding, "gzip")
			return err
		}
	}
	digest := h.PeekCanonical(headerContentMD5)
	if err := checkDigests(digest, part.MD5, part.Data, gzipped, s.cfg.FileSizeLimitBytes); err != nil {
		return err
	}
	n := &w.needle
	*n = storage.Needle{Key: p.Key, Cookie: p.Cookie, Name: part.Name, Mime: part.Mime, Data: part.Data, Gzipped: gzipped}
	if len(n.Name) == 0 {
		n.Name = cleanName(p.Name)
	}
	n.LastModified = httpx.Date()
	if err := setParameters(n, ctx.QueryArgs()); err != nil {
		return err
	}
	w.hashed, w.durable, w.wanted = len(digest)+len(part.MD5) > 0, IsTrue(ctx.QueryArgs().Peek("fsync")), wantedBy(ctx)
	w.keepsChunks = isFalse(ctx.QueryArgs().Peek("cm"))
	n.Pairs, err = pairsOf(h)
	return err
}

// shape checks the content of a blob and gives it the form in which it is stored.
func (s *Handler) shape(w *writer) (err error) {
	n, limit := &w.needle, s.cfg.FileSizeLimitBytes
	if int64(len(n.Data)) > limit {
		return fmt.Errorf("%w: %d bytes, at most %d", httperr.ErrTooLarge, len(n.Data), limit)
	}
	switch {
	case n.Manifest:
		_, err = manifestOf(n)
	case n.Gzipped:
		err = inflateTo(io.Discard, n.Data, limit) // content that can't be read back is refused
	case s.cfg.FixOrientation && !w.hashed:
		err = s.fixOrientation(w)
		fallthrough
	default:
		w.compress()
	}
	return err
}

// isGzipCoding reads a Content-Encoding; one that this server can't undo is ErrCoding.
func isGzipCoding(coding []byte) (bool, error) {
	switch string(bytes.ToLower(coding)) {
	case "identity":
		return false, nil
	case "gzip", "x-gzip":
		return true, nil
	}
	return false, httperr.ErrCoding
}

// setParameters reads ts, ttl and cm.
func setParameters(n *storage.Needle, args *fasthttp.Args) error {
	if args.Len() == 0 {
		return nil
	}
	if ts := args.Peek("ts"); len(ts) > 0 {
		seconds, err := strconv.ParseInt(string(ts), 10, 64)
		if err != nil || seconds < 0 || seconds >= 1<<40 {
			return fmt.Errorf("%w ts %.40q: give unix seconds from 0 to %d", core.ErrParameter, ts, int64(1)<<40-1)
		}
		n.LastModified = seconds
	}
	ttl, err := blob.ParseTTL(string(args.Peek("ttl")))
	if err != nil {
		return err
	}
	n.TTL = ttl
	n.Manifest = IsTrue(args.Peek("cm"))
	return nil
}

// checkDigests compares the content with the Content-MD5 of the request and of the part, where given. For compressed content, the digest may
// cover the bytes sent (RFC 1864) or the uncompressed bytes.
func checkDigests(request, part, data []byte, gzipped bool, limit int64) error {
	for _, want := range [][]byte{request, part} {
		if len(want) == 0 {
			continue
		}
		sum := md5.New() //nolint:gosec // see the import
		_, _ = sum.Write(data)
		if isDigest(want, sum) {
			continue
		}
		if !gzipped {
			return httperr.ErrDigest
		}
		sum.Reset()
		if err := inflateTo(sum, data, limit); err != nil {
			return err
		}
		if !isDigest(want, sum) {
			return httperr.ErrDigest
		}
	}
	return nil
}

func isDigest(want []byte, sum hash.Hash) bool {
	return base64.StdEncoding.EncodeToString(sum.Sum(nil)) == string(bytes.TrimSpace(want))
}

// answer tells the client what was stored.
func (w *writer) answer(ctx *fasthttp.RequestCtx, size int64) {
	n := &w.needle
	b := appendETag(w.text[:0], n.Checksum)
	etag := len(b)
	ctx.Response.Header.SetCanonical(headerETag, b)
	b = append(b, `{"name":`...)
	b = appendText(b, n.Name)
	b = append(b, `,"size":`...)
	b = strconv.AppendInt(b, size, 10)
	b = append(b, `,"eTag":`...)
	b = append(b, b[:etag]...)
	if len(n.Mime) > 0 {
		b = append(b, `,"mime":`...)
		b = appendText(b, n.Mime)
	}
	b = append(b, '}')
	w.text = b
	answerJSON(ctx, fasthttp.StatusCreated, b[etag:])
}

// appendText appends text as a JSON string.
func appendText(dst, text []byte) []byte {
	for _, c := range text {
		if isControl(c) || c == '"' || c == '\\' || c >= utf8.RuneSelf {
			return httpx.AppendString(dst, string(text))
		}
	}
	return append(append(append(dst, '"'), text...), '"')
}

// checkTTL refuses a blob that would have to outlive its volume, which is deleted as a whole.
func checkTTL(v *replica.Volume, ttl blob.TTL) error {
	if most := v.TTL(); !most.IsZero() && ttl.Duration() > most.Duration() {
		return fmt.Errorf("%w ttl %s: what is in this volume lives for %s; ask the master for a fid with ttl=%s", core.ErrParameter, ttl, most, ttl)
	}
	return nil
}
