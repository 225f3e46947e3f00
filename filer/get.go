package filer

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"weed/client"
	"weed/filer/store"
	"weed/internal/httprange"
	"weed/internal/httpx"
	"weed/internal/upload"
)

const (
	// smallReadBytes is the size up to which a file of one chunk is read into memory and sent at once.
	smallReadBytes = 64 << 10
	// copiedBytes are copied into the answer, so that the client can't hold up the memory that small reads share.
	copiedBytes = 8 << 10
)

// get answers GET and HEAD of a file or directory.
func (f *Filer) get(r *call, path store.Path, dir bool) {
	err := f.tryGet(r, path, dir)
	if errors.Is(err, client.ErrNotFound) {
		// Its chunks may have gone because the file was replaced meanwhile: then there is another one.
		err = f.tryGet(r, path, dir)
		if errors.Is(err, client.ErrNotFound) {
			err = fmt.Errorf("%w: %s: %w", errChunk, path, err)
		}
	}
	if err != nil {
		f.fail(r, err)
	}
}

// tryGet answers, unless it returns an error.
func (f *Filer) tryGet(r *call, path store.Path, dir bool) error {
	e, version, err := f.find(r.ctx, path)
	metadata := r.query.Get("metadata") == "true" // of a link it is about the link
	switch {
	case err != nil && e != nil:
		f.purgeLater(path, version, e)
	case isNotFound(err), err == nil && e.isLink() && !metadata:
		path, e, err = f.follow(r.ctx, path, e, err)
	}
	if err == nil {
		err = f.mayShow(r, path, e, metadata)
	}
	if err != nil {
		return err
	}
	if metadata {
		if !f.showsFIDs(r) {
			e = e.withoutFIDs()
		}
		if !f.showsFields(r, path) {
			e = e.withoutFields()
		}
		answerJSON(r, http.StatusOK, e.appendJSON(nil, path))
		return nil
	}
	if e.IsDir() {
		return f.list(r, path, f.treeFor(r, path))
	}
	if dir {
		return fmt.Errorf("%w: %s is a file", errNothing, path)
	}
	if f.cfg.Guard.Closed() {
		r.sandbox()
	}
	return f.sendFile(r, path, e)
}

// shown is a content that is answered with.
type shown struct {
	path     store.Path
	e        *Entry
	mime     string
	etag     string
	modified int64 // unix seconds
	size     int64
	open     func(start, length int64) (io.ReadCloser, error)
	release  func() // is called when the answer is over, nil for nothing
}

func (s *shown) end() {
	if s.release != nil {
		s.release()
	}
}

// show describes a file.
func (f *Filer) show(path store.Path, e *Entry) *shown {
	return &shown{path: path, e: e, mime: typeOf(path, e), etag: e.etag(), modified: unixSeconds(e.Mtime, f.now()), size: e.Size()}
}

// sendFile answers with a file's content: conditions first, then ranges, then the whole.
func (f *Filer) sendFile(r *call, path store.Path, e *Entry) error {
	if r.query != nil {
		if done, err := f.sendResized(r, path, e); done || err != nil {
			return err
		}
	}
	s := f.show(path, e)
	ranged, done, err := r.judge(s)
	if done || err != nil {
		return err
	}
	ranges, err := r.ranges(ranged, s.size)
	if err != nil {
		return err
	}
	if len(ranges) == 0 && r.method == http.MethodGet && e.isOneBlob() {
		// A volume server knows no tags and other fields of the file, so what has some is answered here.
		if f.cfg.RedirectOnRead && len(e.Extended) == 0 && !f.cfg.Guard.ClosedToReaders() && f.showsFIDs(r) {
			return f.redirect(r, path, e)
		}
		if s.size <= smallReadBytes {
			// If slow readers hold all such buffers, the file is streamed like a large one.
			if buf := f.small.try(classOf(s.size)); buf != nil {
				return f.sendSmall(r, s, buf)
			}
		}
	}
	s.open = func(start, length int64) (io.ReadCloser, error) {
		body, err := f.openBody(r.ctx, e.Chunks, start, length)
		if err != nil {
			return nil, err
		}
		body.path = path
		return body, nil
	}
	if len(ranges) > 1 { // a body holds the chunks of its own range, and the others must stay, too
		reading := f.reads.begin()
		reading.hold(e.Chunks)
		s.release = func() { f.reads.end(reading) }
	}
	return r.send(s, ranges)
}

// judge evaluates the conditions of a request, and returns the Range that counts, nil for the whole. done says that it is answered.
func (r *call) judge(s *shown) (ranged []byte, done bool, err error) {
	conditions, some := readConditions(r)
	if !some {
		return nil, false, nil
	}
	switch httprange.Evaluate(r.method, conditions, s.etag, s.modified) {
	case httprange.PreconditionFailed:
		return nil, false, errPrecondition
	case httprange.NotModified:
		r.setKept(s.e.Extended)
		r.setValidators(s.etag, s.modified)
		r.status(http.StatusNotModified)
		return nil, true, nil
	case httprange.Partial:
		return conditions.Range, false, nil
	}
	return nil, false, nil
}

// ranges reads what judge has returned.
func (r *call) ranges(ranged []byte, size int64) ([]httprange.Range, error) {
	if ranged == nil {
		return nil, nil
	}
	ranges, err := httprange.Parse(ranged, size)
	if err != nil {
		r.set("Content-Range", string(httprange.AppendUnsatisfied(nil, size)))
	}
	return ranges, err
}

// send answers with ranges of a content, or with the whole.
func (r *call) send(s *shown, ranges []httprange.Range) error {
	status, part := http.StatusPartialContent, httprange.Range{Length: s.size}
	var several *rangesBody
	length := s.size
	switch len(ranges) {
	case 0:
		status = http.StatusOK
	case 1:
		part = ranges[0]
		length = part.Length
	default:
		several = &rangesBody{open: s.open, layout: httprange.Multipart{Boundary: httprange.NewBoundary(), ContentType: s.mime, Size: s.size, Ranges: ranges}}
		part, length = ranges[0], several.layout.Length()
	}
	if r.method == http.MethodHead || length == 0 {
		s.end()
		r.http.Response.SkipBody = true
		r.http.Response.Header.SetContentLength(int(length))
	} else {
		body, err := s.open(part.Start, part.Length)
		if err != nil {
			s.end()
			return err
		}
		if several != nil {
			several.begin(body)
			body = several
		}
		if s.release != nil {
			body = &releasingBody{body, s.release}
		}
		r.http.Response.SetBodyStream(body, int(length))
	}
	r.describe(s)
	r.status(status)
	if several != nil {
		r.set("Content-Type", string(several.layout.AppendContentType(nil)))
	} else if len(ranges) == 1 {
		r.set("Content-Range", string(httprange.AppendContentRange(nil, part, s.size)))
	}
	return nil
}

// sendSmall answers with a file that is one small blob. It gives buf back to f.small.
func (f *Filer) sendSmall(r *call, s *shown, buf []byte) error {
	chunk := &s.e.Chunks[0]
	reading := f.reads.begin()
	defer f.reads.end(reading)
	reading.hold(s.e.Chunks)
	data, err := f.client.GetBytes(r.ctx, chunk.FID.String(), buf)
	if err == nil && int64(len(data)) != chunk.Size {
		err = fmt.Errorf("%w: %s: %s has %d bytes instead of %d", errChunk, s.path, chunk.FID, len(data), chunk.Size)
	}
	if err != nil {
		f.small.put(buf)
		return err
	}
	if len(data) <= copiedBytes {
		r.http.Response.SetBody(data)
		f.small.put(buf)
	} else {
		httpx.Hurry(r.http)
		body := &releasingBody{io.NopCloser(bytes.NewReader(data)), func() { f.small.put(buf) }}
		r.http.Response.SetBodyStream(body, len(data))
	}
	r.describe(s)
	f.metrics.getBytes.Add(uint64(len(data)))
	return nil
}

// releasingBody is a body that holds something until it is closed.
type releasingBody struct {
	io.ReadCloser
	release func() // nil when it is closed
}

// WriteTo implements io.WriterTo: what is in memory need not be copied piece by piece.
func (b *releasingBody) WriteTo(w io.Writer) (int64, error) { return io.Copy(w, b.ReadCloser) }

// Close implements io.Closer.
func (b *releasingBody) Close() error {
	if b.release != nil {
		b.release()
		b.release = nil
	}
	return b.ReadCloser.Close()
}

// redirect sends the client to a volume server that holds the file's only chunk.
func (f *Filer) redirect(r *call, path store.Path, e *Entry) error {
	fid := e.Chunks[0].FID
	at, err := f.client.Lookup(r.ctx, uint32(fid.Volume))
	if err != nil {
		return err
	}
	one := at[rand.IntN(len(at))]
	host := one.PublicURL
	if host == "" {
		host = one.URL
	}
	to := httpx.Scheme(r.http) + host + "/" + strings.Replace(fid.String(), ",", "/", 1) + "/" + url.PathEscape(baseName(path))
	if isTrue(r.query.Get("dl")) {
		to += "?dl=1"
	}
	r.set("Location", to)
	answerJSON(r, http.StatusFound, []byte("{}"))
	return nil
}

func (r *call) setValidators(etag string, modified int64) {
	r.set("ETag", etag)
	var date [32]byte
	r.set("Last-Modified", string(httprange.AppendDate(date[:0], modified)))
}

// describe sets the fields that tell about a content.
func (r *call) describe(s *shown) {
	download := isTrue(r.query.Get("dl"))
	if !download {
		r.set("Content-Disposition", disposition(baseName(s.path), false))
	}
	r.setKept(s.e.Extended)
	if download {
		r.set("Content-Disposition", disposition(baseName(s.path), true))
	}
	r.setValidators(s.etag, s.modified)
	r.set("Content-Type", s.mime)
	r.set("Accept-Ranges", "bytes")
}

// typeOf returns a file's type: as it was sent, or by its name. It does not look into the content.
func typeOf(path store.Path, e *Entry) string {
	if e.Mime != "" {
		return e.Mime
	}
	if kind := upload.TypeByName(baseName(path)); kind != "" {
		return kind
	}
	return defaultMime
}

func isTrue(text string) bool {
	ok, err := strconv.ParseBool(text)
	return ok && err == nil
}
