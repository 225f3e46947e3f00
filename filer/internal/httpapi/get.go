package httpapi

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
	"weed/filer/internal/buffers"
	"weed/filer/internal/chunks"
	"weed/filer/internal/dump"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/cluster/address"
	"weed/internal/http/httprange"
	"weed/internal/http/httpx"
)

const (
	// SmallReadBytes is the size up to which a file of one chunk is read into memory and sent at once.
	SmallReadBytes = 64 << 10
	// copiedBytes is the size up to which a file is copied into the response, so that a slow client can't hold the memory that small reads share.
	copiedBytes = 8 << 10
)

// get answers GET and HEAD of a file or directory.
func (a readRoutes) get(r *call, path store.Path, dir bool) {
	err := a.tryGet(r, path, dir)
	if errors.Is(err, client.ErrNotFound) {
		// The chunks may be gone because the file was replaced meanwhile. Then the retry finds the new file.
		err = a.tryGet(r, path, dir)
		if errors.Is(err, client.ErrNotFound) {
			err = fmt.Errorf("%w: %s: %w", chunks.ErrMismatch, path, err)
		}
	}
	if err != nil {
		a.fail(r, err)
	}
}

// tryGet sends the response, or else returns an error.
func (a readRoutes) tryGet(r *call, path store.Path, dir bool) error {
	e, version, err := a.Files.Find(r.ctx, path)
	metadata := r.query.Get("metadata") == "true" // a metadata request does not follow a link
	switch {
	case err != nil && e != nil:
		a.Files.PurgeLater(path, version, e)
	case tree.IsNotFound(err), err == nil && e.IsLink() && !metadata:
		path, e, err = a.Files.Follow(r.ctx, path, e, err, a.Buckets.NeedsKey)
	}
	if err == nil {
		err = a.rights.mayShow(r, path, e, metadata)
	}
	if err != nil {
		return err
	}
	if metadata {
		if !a.rights.showsFIDs(r) {
			e = e.WithoutFIDs()
		}
		if !a.rights.showsFields(r, path) {
			e = e.WithoutFields()
		}
		answerJSON(r, http.StatusOK, dump.AppendEntry(nil, path, e))
		return nil
	}
	if e.IsDir() {
		return a.list(r, path, a.treeFor(r, path))
	}
	if dir {
		return fmt.Errorf("%w: %s is a file", tree.ErrNothing, path)
	}
	if a.cfg.Guard.Closed() {
		r.sandbox()
	}
	return a.sendFile(r, path, e)
}

// shown is a content to send in a response.
type shown struct {
	path     store.Path
	e        *tree.Entry
	mime     string
	etag     string
	modified int64 // unix seconds
	size     int64
	open     func(start, length int64) (io.ReadCloser, error)
	release  func() // called when the response ends; may be nil
}

func (s *shown) end() {
	if s.release != nil {
		s.release()
	}
}

// show describes a file.
func (a readRoutes) show(path store.Path, e *tree.Entry) *shown {
	return &shown{path: path, e: e, mime: tree.TypeOf(path, e), etag: e.ETag(), modified: unixSeconds(e.Mtime, a.Now()), size: e.Size()}
}

// sendFile responds with a file's content. It evaluates the conditions first, and then the ranges.
func (a readRoutes) sendFile(r *call, path store.Path, e *tree.Entry) error {
	if r.query != nil {
		if done, err := a.sendResized(r, path, e); done || err != nil {
			return err
		}
	}
	s := a.show(path, e)
	ranged, done, err := r.evaluate(s)
	if done || err != nil {
		return err
	}
	ranges, err := r.ranges(ranged, s.size)
	if err != nil {
		return err
	}
	if len(ranges) == 0 && r.method == http.MethodGet && e.IsOneBlob() {
		// A volume server does not know the file's tags and other headers, so a file that has any is not redirected.
		if a.cfg.RedirectOnRead && len(e.Extended) == 0 && !a.cfg.Guard.ClosedToReaders() && a.rights.showsFIDs(r) {
			return a.redirect(r, path, e)
		}
		if s.size <= SmallReadBytes {
			// If slow readers hold all such buffers, the file is streamed like a large one.
			if buf := a.Small.Try(buffers.ClassOf(s.size)); buf != nil {
				return a.sendSmall(r, s, buf)
			}
		}
	}
	s.open = func(start, length int64) (io.ReadCloser, error) {
		return a.Chunks.OpenFile(r.ctx, string(path), e.Chunks, a.Files.Current(path), start, length)
	}
	if len(ranges) > 1 { // each body holds the chunks only while it is open, so hold them between ranges, too
		s.release = a.Chunks.Hold(e.Chunks).Release
	}
	return a.send(r, s, ranges)
}

// evaluate evaluates the conditions of a request. It returns the Range to serve, or nil for the whole content. done is true if the response is
// already complete.
func (r *call) evaluate(s *shown) (ranged []byte, done bool, err error) {
	conditions, some := readConditions(r)
	if !some {
		return nil, false, nil
	}
	switch httprange.Evaluate(r.method, conditions, s.etag, s.modified) {
	case httprange.PreconditionFailed:
		return nil, false, tree.ErrPrecondition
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

// ranges parses the Range that evaluate has returned.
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

// send responds with ranges of a content, or with the whole content.
func (a readRoutes) send(r *call, s *shown, ranges []httprange.Range) error {
	status, part := http.StatusPartialContent, httprange.Range{Length: s.size}
	var several *httprange.Multipart
	length := s.size
	switch len(ranges) {
	case 0:
		status = http.StatusOK
	case 1:
		part = ranges[0]
		length = part.Length
	default:
		several = &httprange.Multipart{Boundary: httprange.NewBoundary(), ContentType: s.mime, Size: s.size, Ranges: ranges}
		length = several.Length()
	}
	if err := httprange.CheckLength(length); err != nil {
		s.end()
		return err
	}
	if r.method == http.MethodHead || length == 0 {
		s.end()
		r.http.Response.SkipBody = true
		r.http.Response.Header.SetContentLength(int(length))
	} else {
		var body io.ReadCloser
		var err error
		if several == nil {
			body, err = s.open(part.Start, part.Length)
		} else {
			parts := several.Body(s.open)
			body, err = parts, parts.Begin()
		}
		if err != nil {
			s.end()
			return err
		}
		if s.release != nil {
			body = &releasingBody{body, s.release}
		}
		a.sendContent(r, body, length)
	}
	r.describe(s)
	r.status(status)
	if several != nil {
		r.set("Content-Type", string(several.AppendContentType(nil)))
	} else if len(ranges) == 1 {
		r.set("Content-Range", string(httprange.AppendContentRange(nil, part, s.size)))
	}
	return nil
}

// sendSmall responds with a file that is one small blob. It returns buf to the Small pool.
func (a readRoutes) sendSmall(r *call, s *shown, buf []byte) error {
	data, err := a.Chunks.ReadSmall(r.ctx, s.e.Chunks, buf)
	if err != nil {
		a.Small.Put(buf)
		return err
	}
	if len(data) <= copiedBytes {
		r.http.Response.SetBody(data)
		a.Small.Put(buf)
	} else {
		httpx.Hurry(r.http)
		body := &releasingBody{io.NopCloser(bytes.NewReader(data)), func() { a.Small.Put(buf) }}
		r.http.Response.SetBodyStream(body, len(data))
	}
	r.describe(s)
	return nil
}

// releasingBody is a body that calls release when it is closed.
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
func (a readRoutes) redirect(r *call, path store.Path, e *tree.Entry) error {
	fid := e.Chunks[0].FID
	at, err := a.Client.Lookup(r.ctx, uint32(fid.Volume))
	if err != nil {
		return err
	}
	one := at[rand.IntN(len(at))]
	host := one.PublicURL
	if host == "" {
		host = one.URL
	}
	to := address.Base(httpx.Scheme(r.http), host) + "/" + strings.Replace(fid.String(), ",", "/", 1) + "/" + url.PathEscape(tree.BaseName(path))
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

// describe sets the response headers that describe a content.
func (r *call) describe(s *shown) {
	download := isTrue(r.query.Get("dl"))
	if !download {
		r.set("Content-Disposition", disposition(tree.BaseName(s.path), false))
	}
	r.setKept(s.e.Extended)
	if download {
		r.set("Content-Disposition", disposition(tree.BaseName(s.path), true))
	}
	// A link may ask for a download. It must not make a browser show a file that was stored as an attachment.
	if asked := r.query.Get("response-content-disposition"); asked == "attachment" || strings.HasPrefix(asked, "attachment;") {
		r.set("Content-Disposition", asked)
	}
	r.setValidators(s.etag, s.modified)
	r.set("Content-Type", s.mime)
	r.set("Accept-Ranges", "bytes")
}

func isTrue(text string) bool {
	ok, err := strconv.ParseBool(text)
	return ok && err == nil
}
