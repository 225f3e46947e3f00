package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/url"
	"os"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/http/httpx"
	"weed/internal/http/unserved"
	"weed/internal/http/upload"
	"weed/internal/wire"
	"weed/master/internal/allocate"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/submit"
)

// Cut says how large files are cut.
type Cut struct {
	BlobBytes  int64 // the largest body that is stored as one blob, which volume servers can resize, compress and rotate
	ChunkBytes int
}

// An upload survives a change of leader: it retries after transient failures, such as an election.
const (
	retryWait  = 15 * time.Second
	retryPause = 200 * time.Millisecond
)

// removesAtOnce is how many chunks one request to the leader removes: their fids fit in a form.
const removesAtOnce = 5000

var errOutlived = errors.New("the upload took longer than the ttl of the file, so the file has expired already: use a longer ttl")

// largeFile is a file that is being stored as chunks and a manifest. It holds one chunk in memory.
type largeFile struct {
	api      *Server
	wish     allocate.Wish
	args     fasthttp.Args // of the client, for each chunk
	manifest wire.Manifest
}

// submitLarge answers /submit for a body that is too large for one blob. Any master cuts the body itself, and has
// the leader store each chunk.
func (api *Server) submitLarge(ctx *fasthttp.RequestCtx, body io.ReadCloser) {
	defer body.Close()
	s, err := api.storeLarge(ctx, body)
	if errors.Is(err, httpx.ErrBodyTimeout) || errors.Is(err, httpx.ErrBodyBroken) || errors.Is(err, httpx.ErrBusy) {
		ctx.SetConnectionClose()
	}
	api.answerSubmit(ctx, &s, err)
}

// storeLarge finds the file in a large body and stores it. After a failure it deletes the stored chunks.
func (api *Server) storeLarge(ctx *fasthttp.RequestCtx, body io.Reader) (submit.Submission, error) {
	f := &largeFile{api: api}
	var err error
	if f.wish, err = api.readWish(ctx, true); err != nil {
		return submit.Submission{}, err
	}
	ctx.QueryArgs().CopyTo(&f.args)
	f.args.Del("pretty")
	h := &ctx.Request.Header
	switch {
	case f.args.GetBool("cm"):
		return submit.Submission{}, fmt.Errorf("cm=true of so large a body is %w: a chunk manifest has 16 MiB at most", unserved.ErrParameter)
	case len(h.Peek(fasthttp.HeaderContentRange)) > 0:
		return submit.Submission{}, fmt.Errorf("Content-Range is %w: a file is stored as a whole", unserved.ErrParameter)
	case int64(h.ContentLength()) > wire.MaxChunks*int64(api.cfg.Cut.ChunkBytes):
		return submit.Submission{}, httpx.ErrTooLarge
	}
	chunk, err := api.Chunks.Hold(api.cfg.Cut.ChunkBytes)
	if err != nil {
		return submit.Submission{}, err
	}
	defer chunk.Release()
	watched := chunk.Watch(ctx, body)
	file, err := upload.OpenFile(watched, upload.Header{
		ContentType: h.ContentType(), ContentDisposition: h.Peek(fasthttp.HeaderContentDisposition),
		ContentEncoding: h.ContentEncoding(), ContentMD5: h.Peek("Content-Md5"),
	})
	if err != nil {
		return submit.Submission{}, bodyError(err)
	}
	s, err := f.store(file, watched, chunk.Bytes, putHeaders(ctx, nil))
	if err != nil {
		f.removeChunks()
	}
	return s, err
}

// store reads the file from body through buf, and stores it. After an error, some chunks may have been stored.
func (f *largeFile) store(file *upload.File, body io.Reader, buf []byte, fields []client.Field) (submit.Submission, error) {
	begun := f.api.node.Now()
	if err := f.storeChunks(file, buf); err != nil {
		return submit.Submission{}, err
	}
	if err := file.Finish(); err != nil {
		return submit.Submission{}, bodyError(err)
	}
	// The bytes after the form are not used, but only the end of the body proves that the request is complete.
	if _, err := io.Copy(io.Discard, body); err != nil {
		return submit.Submission{}, bodyError(err)
	}
	if ttl := f.wish.Key.TTL; !ttl.IsZero() && f.api.node.Now().Sub(begun) >= ttl.Duration() {
		return submit.Submission{}, errOutlived // the first chunk is gone
	}
	return f.storeManifest(fields)
}

// storeChunks stores the content of a file, buf by buf.
func (f *largeFile) storeChunks(file *upload.File, buf []byte) error {
	f.manifest.Name, f.manifest.Mime = file.Name, file.Mime
	for end := false; !end; {
		n := 0
		for n < len(buf) && !end {
			m, err := file.Read(buf[n:])
			n += m
			if end = err == io.EOF; err != nil && !end {
				return bodyError(err)
			}
		}
		if n == 0 {
			break
		}
		if len(f.manifest.Chunks) == wire.MaxChunks {
			return fmt.Errorf("%w: more than %d chunks", httpx.ErrTooLarge, wire.MaxChunks)
		}
		if f.manifest.Size == 0 && f.manifest.Mime == "" {
			f.manifest.Mime = typeOf(file.Name, buf[:n])
		}
		s, err := f.putWithRetry(&client.Request{ContentType: "application/octet-stream", Body: buf[:n]})
		if err != nil {
			return err
		}
		f.manifest.Chunks = append(f.manifest.Chunks, wire.Chunk{FID: s.FID, Offset: f.manifest.Size, Size: int64(n)})
		f.manifest.Size += int64(n)
	}
	return nil
}

// typeOf guesses the MIME type, because the server that serves the file sees only the manifest. With "", the URL decides.
func typeOf(name string, data []byte) string {
	mime := upload.TypeByName(name)
	if mime == "" {
		mime = upload.Sniff(data)
	}
	if mime == "application/octet-stream" {
		return ""
	}
	return mime
}

// storeManifest stores the manifest of the chunks, with the client's headers that are kept with a blob.
func (f *largeFile) storeManifest(fields []client.Field) (submit.Submission, error) {
	text, err := json.Marshal(&f.manifest)
	if err != nil {
		return submit.Submission{}, err
	}
	request := &client.Request{ContentType: "application/json", Body: text}
	for _, field := range fields {
		if len(field.Name) > len(pairPrefix) && bytes.EqualFold([]byte(field.Name[:len(pairPrefix)]), pairPrefix) {
			request.Header = append(request.Header, field)
		}
	}
	if f.manifest.Name != "" {
		named := mime.FormatMediaType("inline", map[string]string{"filename": f.manifest.Name})
		request.Header = append(slices.Clip(request.Header), client.Field{Name: fasthttp.HeaderContentDisposition, Value: named})
	}
	f.args.Set("cm", "true")
	s, err := f.putWithRetry(request)
	s.Size = f.manifest.Size
	return s, err
}

// putWithRetry stores a blob, and retries transient failures for a while. The first chunk is not retried: no work
// is lost yet, so the client gets the error at once.
func (f *largeFile) putWithRetry(request *client.Request) (submit.Submission, error) {
	for end := time.Now().Add(retryWait); ; {
		s, err := f.put(*request)
		if err == nil || len(f.manifest.Chunks) == 0 || !isTransient(err) || time.Now().After(end) || !f.api.pause() {
			return s, err
		}
	}
}

// pause waits a moment. It reports false when this master ends.
func (api *Server) pause() bool {
	select {
	case <-time.After(retryPause):
		return true
	case <-api.node.Calls.Done():
		return false
	}
}

// isTransient reports whether a client would be told to retry.
func isTransient(err error) bool {
	var other *submit.OtherAnswer
	if errors.As(err, &other) {
		return other.Status == fasthttp.StatusServiceUnavailable || other.Status == fasthttp.StatusTooManyRequests
	}
	return errorTable.Explain(err).RetryAfterSeconds > 0
}

// put stores a blob through the current leader, which may be this master.
func (f *largeFile) put(request client.Request) (submit.Submission, error) {
	if t := f.api.leadership.Leading(); t != nil {
		return t.Submit.PutBlob(f.wish, &request, &f.args)
	}
	request.Path = "/submit?" + f.args.String()
	status, answer, err := f.callLeader(request)
	if err != nil {
		return submit.Submission{}, err
	}
	if status != fasthttp.StatusCreated {
		return submit.Submission{}, &submit.OtherAnswer{Status: status, Answer: answer}
	}
	var s submit.Submission
	if err := json.Unmarshal(answer, &s); err != nil || s.FID == "" {
		return s, fmt.Errorf("%w: the leader responded %.200s", node.ErrNotWritten, answer)
	}
	return s, nil
}

// callLeader sends a request to the leader, which is another master.
func (f *largeFile) callLeader(request client.Request) (status int, answer []byte, err error) {
	to, ok := f.api.leadership.OtherLeader()
	if !ok {
		return 0, nil, node.ErrNoLeader
	}
	request.Host = to.Leader
	request.Header = append(slices.Clip(request.Header), client.Field{Name: wire.HeaderForwarded, Value: "1"})
	status, answer, err = f.api.node.Client.Forward(to.Ctx, &request, nil)
	if err != nil {
		f.api.node.Troubles.Note(&leaderSilent, to.Leader, err, "leader", to.Leader, "path", "/submit")
		err = node.ErrNoLeader
	}
	return status, answer, err
}

// removeChunks removes what a failed upload has stored.
func (f *largeFile) removeChunks() {
	left := f.manifest.Chunks
	for end := time.Now().Add(retryWait); len(left) > 0; {
		some := left[:min(len(left), removesAtOnce)]
		if f.remove(some) {
			left = left[len(some):]
		} else if time.Now().After(end) || !f.api.pause() {
			f.api.node.Log.Warn("chunks of an upload that failed are left behind", "chunks", len(left), "first", left[0].FID)
			return
		}
	}
}

// remove deletes chunks through the current leader, and reports whether all are gone.
func (f *largeFile) remove(chunks []wire.Chunk) bool {
	results := make([]deleted, len(chunks))
	if t := f.api.leadership.Leading(); t != nil {
		async.Each(t.Term.Clock, len(chunks), func(i int) { results[i] = blobRoutes{f.api, t}.deleteBlob(chunks[i].FID) })
	} else {
		form := url.Values{}
		for _, c := range chunks {
			form.Add("fid", c.FID)
		}
		status, answer, err := f.callLeader(client.Request{
			Path: "/delete", ContentType: "application/x-www-form-urlencoded", Body: []byte(form.Encode()),
		})
		if err != nil || status != fasthttp.StatusAccepted || json.Unmarshal(answer, &results) != nil {
			return false
		}
	}
	return !slices.ContainsFunc(results, func(d deleted) bool { return d.Status >= 300 && d.Status != fasthttp.StatusNotFound })
}

// bodyError distinguishes failures of the connection from errors in the content.
func bodyError(err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("%w: %w", httpx.ErrBodyTimeout, err)
	}
	for _, kind := range [...]error{httpx.ErrBusy, upload.ErrMalformed, upload.ErrTruncated, upload.ErrNoPart, upload.ErrManyFiles,
		upload.ErrDigest, upload.ErrNotGzip, upload.ErrCoding} {
		if errors.Is(err, kind) {
			return err
		}
	}
	return fmt.Errorf("%w: %w", httpx.ErrBodyBroken, err)
}
