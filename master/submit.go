package master

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/httpx"
	"weed/internal/outage"
	"weed/internal/trace"
	"weed/internal/wire"
	"weed/topology"
)

// submitTries is how many volumes a submitted blob is offered to.
const submitTries = 3

// maxPicks bounds how far a submit looks for another volume.
const maxPicks = 64

// passedParams are the parameters of a put that /submit passes on to the volume server.
var passedParams = [...]string{"ts", "ttl", "cm", "fsync"}

// passedHeaders are the headers of a put that /submit passes on, beside those that begin with pairPrefix.
var passedHeaders = [...][]byte{[]byte("Content-Encoding"), []byte("Content-Disposition"), []byte("Content-Md5")}

var pairPrefix = []byte("Seaweed-")

// serveSubmit answers POST /submit: it assigns a fid and passes the body on, as it is, to a volume server. What is too
// large for that is stored in chunks.
func (t *term) serveSubmit(ctx *fasthttp.RequestCtx) {
	w, err := t.readWish(ctx, true)
	if err != nil {
		t.fail(ctx, err)
		return
	}
	body, large, err := httpx.ReadOrStream(ctx, t.submits, t.cfg.cut.blobBytes)
	if err != nil {
		t.fail(ctx, err)
		return
	}
	if large != nil {
		t.submitLarge(ctx, large)
		return
	}
	defer body.Release()
	var room [8]client.Field
	request := client.Request{
		ContentType: view(ctx.Request.Header.ContentType()), Header: putHeaders(ctx, room[:0]), Body: body.Bytes,
	}
	var args *fasthttp.Args
	if len(ctx.URI().QueryString()) > 0 {
		args = ctx.QueryArgs()
	}
	s, err := t.putBlob(w, &request, args)
	t.answerSubmit(ctx, &s, err)
}

var blobRefused = outage.Kind{Began: "a volume server did not take a submitted blob", Over: "a volume server takes submitted blobs again"}

// putBlob puts a blob under a new fid. The request says what it is; putBlob fills in where it goes. A volume that can't take
// the blob is followed by another one; the fid that it had is told to nobody.
func (t *term) putBlob(w wish, request *client.Request, args *fasthttp.Args) (submission, error) {
	request.Idempotent = true // the same bytes under the same new fid
	request.Header = append(request.Header, client.Field{Name: wire.HeaderWhileConnected, Value: "1"})
	var pathRoom [256]byte
	var answer []byte
	var failed error
	var tried attempts
	full := 0 // disks
	for try := range submitTries {
		target, err := t.pick(w, true)
		if err != nil {
			return submission{}, err
		}
		target = t.best(w, target, &tried)
		a, err := t.assignTo(target, 1)
		if err != nil {
			return submission{}, err
		}
		request.Host = target.Locations[0].URL
		path := appendPutPath(pathRoom[:0], args, &a)
		request.Path = view(path)
		var status int
		if try < submitTries-1 {
			status, answer, err = t.attempt(w, target, request, answer)
		} else { // no other attempt follows, so this one waits
			status, answer, err = t.client.Forward(t.calls, request, answer)
		}
		if err != nil || status == fasthttp.StatusGatewayTimeout {
			// It may be stored all the same. A refused connection, too, may be the second one, after the server died with the first.
			t.leftovers.add(leftover{fid: a.fid()})
		}
		switch {
		case err == nil && status == fasthttp.StatusCreated:
			if t.troubles.Any() {
				t.troubles.Note(&blobRefused, request.Host, nil, "server", request.Host)
			}
			t.metrics.submitted.Inc() // here, so that a chunk counts once whichever master cuts the file
			return submissionOf(&a, answer)
		case err == nil && !mayElsewhere(status):
			return submission{}, &otherAnswer{status, answer}
		case err == nil:
			if status == fasthttp.StatusInsufficientStorage {
				full++
				tried.full = append(tried.full, request.Host)
			}
			err = fmt.Errorf("%s answered %d: %.200s", request.Host, status, answer)
		case t.calls.Err() != nil:
			return submission{}, context.Canceled
		}
		t.troubles.Note(&blobRefused, request.Host, err, "server", request.Host, "volume", uint32(target.ID))
		tried.volumes = append(tried.volumes, target.ID)
		failed = err
	}
	if full == submitTries {
		return submission{}, errDiskFull
	}
	return submission{}, fmt.Errorf("%w: %w", errNotWritten, failed)
}

// A volume has elsewhereAfter to store a new blob, and a second for each elsewhereBytes of it, before its servers are asked whether
// they are there. So the client is answered within a second if there is another place.
const (
	elsewhereAfter = 300 * time.Millisecond
	elsewhereBytes = 8 << 20
)

// attempt puts a blob into a volume. It is given up when that takes long, a member of the volume is mute, and there is a volume
// without one. Where all are slow it goes on.
func (t *term) attempt(w wish, target *topology.Target, request *client.Request, answer []byte) (int, []byte, error) {
	ctx, cancel := context.WithCancel(t.calls)
	defer cancel()
	var looking sync.Mutex // guards over, and the wish, which is a view of the request
	over := false
	late := time.AfterFunc(elsewhereAfter+time.Duration(len(request.Body))*time.Second/elsewhereBytes, func() {
		looking.Lock()
		if over {
			looking.Unlock()
			return
		}
		w := w.clone()
		looking.Unlock()
		if t.listen(target.Locations); t.hasBetter(w, target.Locations) {
			cancel()
		}
	})
	status, answer, err := t.client.Forward(ctx, request, answer)
	if !late.Stop() {
		looking.Lock()
		over = true
		looking.Unlock()
	}
	switch {
	case errors.Is(err, client.ErrNotReached):
		t.avoid(target.Locations[0])
		t.hasBetter(w.clone(), target.Locations)
	case err != nil && ctx.Err() != nil && t.calls.Err() == nil:
		err = errSlow
	}
	return status, answer, err
}

var errSlow = errors.New("it has not stored the blob in time")

// otherAnswer is another server's answer about a request, which is the client's to know.
type otherAnswer struct {
	status int
	answer []byte
}

func (r *otherAnswer) Error() string {
	return fmt.Sprintf("refused with %d: %.200s", r.status, r.answer)
}

// attempts are what did not take a blob.
type attempts struct {
	volumes []blob.VolumeID
	full    []string // primaries of volumes for which there was no room on a disk
}

// regret says how little sense it makes to try a volume: 0 for none of those, 1 where there is a full disk, 2 for
// one that has been tried.
func (a *attempts) regret(target *topology.Target) int {
	switch {
	case slices.Contains(a.volumes, target.ID):
		return 2
	case slices.Contains(a.full, target.Locations[0].URL):
		return 1
	}
	return 0
}

// regret is that of the attempts, and of equals the less the fewer members of the volume are mute.
func (t *term) regret(tried *attempts, target *topology.Target) int {
	return tried.regret(target)<<20 + t.mute.among(target.Locations)
}

// best returns the volume that was picked, or a better one: not tried yet, and on no server that is full or mute. Volumes take
// turns, so that several picks show what there is.
func (t *term) best(w wish, best *topology.Target, tried *attempts) *topology.Target {
	for i := 0; i < maxPicks && t.regret(tried, best) > 0; i++ {
		next, err := t.tree.Pick(w.key, w.pref)
		if err != nil {
			break // all have turned read-only meanwhile
		}
		if t.regret(tried, next) < t.regret(tried, best) {
			best = next
		}
	}
	return best
}

// mayElsewhere reports whether a status of a put concerns the volume or its server, not the request.
func mayElsewhere(status int) bool {
	switch status {
	case fasthttp.StatusNotFound, fasthttp.StatusTooManyRequests, fasthttp.StatusInsufficientStorage:
		return true
	}
	return status >= 500
}

// appendPutPath appends the path of a put, with those of the args, which may be nil, that concern it.
func appendPutPath(b []byte, args *fasthttp.Args, a *assignment) []byte {
	b = a.fid().AppendText(append(b, '/'))
	if args == nil {
		return b
	}
	sep := byte('?')
	for _, name := range passedParams {
		if v := args.Peek(name); len(v) > 0 {
			b = append(append(append(b, sep), name...), '=')
			b = fasthttp.AppendQuotedArg(b, v)
			sep = '&'
		}
	}
	return b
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
			dst = append(dst, client.Field{Name: view(name), Value: view(value)})
		}
	}
	return dst
}

// submission is a file that was stored, as clients are told.
type submission struct {
	FID      string `json:"fid"`
	FileName string `json:"fileName"`
	FileURL  string `json:"fileUrl"`
	Size     int64  `json:"size"`
	ETag     string `json:"eTag"`
}

// submissionOf makes a submission of a volume server's answer to the put.
func submissionOf(a *assignment, put []byte) (submission, error) {
	var stored struct {
		Name string `json:"name"`
		Size int64  `json:"size"`
		ETag string `json:"eTag"`
	}
	at := a.target.Locations[0]
	if err := json.Unmarshal(put, &stored); err != nil {
		return submission{}, fmt.Errorf("%w: decode the answer of %s: %w", errNotWritten, at.URL, err)
	}
	b := append(append(make([]byte, 0, 64), at.PublicURL...), '/')
	fileURL := view(a.fid().AppendText(b))
	return submission{FID: fileURL[len(b):], FileName: stored.Name, FileURL: fileURL, Size: stored.Size, ETag: stored.ETag}, nil
}

// answerSubmit tells the client what was stored, or why it was not.
func (m *Master) answerSubmit(ctx *fasthttp.RequestCtx, s *submission, err error) {
	var refused *otherAnswer
	switch {
	case errors.As(err, &refused):
		if refused.status == fasthttp.StatusServiceUnavailable {
			ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, "1")
		}
		httpx.RawJSON(ctx, refused.status, refused.answer)
		return
	case err != nil:
		m.fail(ctx, err)
		return
	}
	if httpx.Pretty(ctx) {
		httpx.JSON(ctx, fasthttp.StatusCreated, s)
		return
	}
	var room [512]byte
	b := append(append(room[:0], `{"fid":"`...), s.FID...)
	b = httpx.AppendString(append(b, `","fileName":`...), s.FileName)
	b = httpx.AppendString(append(b, `,"fileUrl":`...), s.FileURL)
	b = strconv.AppendInt(append(b, `,"size":`...), s.Size, 10)
	b = httpx.AppendString(append(b, `,"eTag":`...), s.ETag)
	httpx.RawJSON(ctx, fasthttp.StatusCreated, append(b, '}'))
}
