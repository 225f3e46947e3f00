package submit

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/cluster/address"
	"weed/internal/http/httpx"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/allocate"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/topology"
)

// Controller stores blobs for clients.
type Controller struct {
	term      *term.Term
	allocate  *allocate.Controller
	leftovers *Leftovers
}

// New returns the controller of a term.
func New(t *term.Term, allocate *allocate.Controller, leftovers *Leftovers) *Controller {
	return &Controller{term: t, allocate: allocate, leftovers: leftovers}
}

// submitTries is how many volumes a submitted blob is offered to.
const submitTries = 3

// passedParams are the parameters of a put that /submit passes on to the volume server.
var passedParams = [...]string{"ts", "ttl", "cm", "fsync"}

var blobRefused = outage.Kind{Began: "a volume server did not accept a submitted blob", Over: "a volume server accepts submitted blobs again"}

// PutBlob stores a blob under a new fid. The request holds the blob, and PutBlob fills in its host and path. If a volume can't take the
// blob, PutBlob tries another volume with another fid.
func (sb *Controller) PutBlob(w allocate.Wish, request *client.Request, args *fasthttp.Args) (Submission, error) {
	request.Idempotent = true // the same bytes under the same new fid
	request.Header = append(request.Header, client.Field{Name: wire.HeaderWhileConnected, Value: "1"})
	var pathBuf [256]byte
	var answer []byte
	var failed error
	var tried allocate.Attempts
	full := 0 // attempts that met a full disk
	for try := range submitTries {
		target, err := sb.allocate.Pick(w, true)
		if err != nil {
			return Submission{}, err
		}
		target = sb.allocate.Best(w, target, &tried)
		a, err := sb.allocate.AssignTo(target, 1)
		if errors.Is(err, allocate.ErrReclaimed) {
			failed = err
			continue
		}
		if err != nil {
			return Submission{}, err
		}
		request.Host = target.Locations[0].URL
		path := appendPutPath(pathBuf[:0], args, &a)
		request.Path = httpx.View(path)
		var status int
		if try < submitTries-1 {
			status, answer, err = sb.attempt(w, target, request, answer)
		} else { // the last attempt waits even for a slow server
			status, answer, err = sb.term.Client.Forward(sb.term.Calls, request, answer)
		}
		if err != nil || status == fasthttp.StatusGatewayTimeout {
			// The blob may be stored all the same. Even a refused connection may be a retry, after the server died during the
			// first connection.
			sb.leftovers.Abandon(a.FID())
		}
		switch {
		case err == nil && status == fasthttp.StatusCreated:
			if sb.term.Troubles.Any() {
				sb.term.Troubles.Note(&blobRefused, request.Host, nil, "server", request.Host)
			}
			sb.term.Metrics.Submitted.Inc() // here, so that a chunk counts once whichever master cuts the file
			return submissionOf(&a, answer)
		case err == nil && !mayElsewhere(status):
			return Submission{}, &OtherAnswer{status, answer}
		case err == nil:
			if status == fasthttp.StatusInsufficientStorage {
				full++
				tried.Full = append(tried.Full, request.Host)
			}
			err = fmt.Errorf("%s responded %d: %.200s", request.Host, status, answer)
		case sb.term.Calls.Err() != nil:
			return Submission{}, context.Canceled
		}
		sb.term.Troubles.Note(&blobRefused, request.Host, err, "server", request.Host, "volume", uint32(target.ID))
		tried.Volumes = append(tried.Volumes, target.ID)
		failed = err
	}
	if full == submitTries {
		return Submission{}, node.ErrDiskFull
	}
	return Submission{}, fmt.Errorf("%w: %w", node.ErrNotWritten, failed)
}

// A volume has elsewhereAfter to store a new blob, plus a second for each elsewhereBytes. After that its servers are probed. So the client
// gets a response within a second if another volume is available.
const (
	elsewhereAfter = 300 * time.Millisecond
	elsewhereBytes = 8 << 20
)

// attempt puts a blob into a volume. It gives up if the put takes long, a member of the volume is suspect, and another volume has fewer
// suspect members. If all volumes are slow, it keeps waiting.
func (sb *Controller) attempt(w allocate.Wish, target *topology.Target, request *client.Request, answer []byte) (int, []byte, error) {
	ctx, cancel := context.WithCancel(sb.term.Calls)
	defer cancel()
	var looking sync.Mutex // guards over, and the wish, which is a view of the request
	over := false
	late := time.AfterFunc(elsewhereAfter+time.Duration(len(request.Body))*time.Second/elsewhereBytes, func() {
		looking.Lock()
		if over {
			looking.Unlock()
			return
		}
		w := w.Clone()
		looking.Unlock()
		if sb.allocate.Listen(target.Locations); sb.allocate.HasBetter(w, target.Locations) {
			cancel()
		}
	})
	status, answer, err := sb.term.Client.Forward(ctx, request, answer)
	if !late.Stop() {
		looking.Lock()
		over = true
		looking.Unlock()
	}
	switch {
	case errors.Is(err, client.ErrNotReached):
		sb.allocate.Avoid(target.Locations[0])
		sb.allocate.HasBetter(w.Clone(), target.Locations)
	case err != nil && ctx.Err() != nil && sb.term.Calls.Err() == nil:
		err = errSlow
	}
	return status, answer, err
}

var errSlow = errors.New("it has not stored the blob in time")

// OtherAnswer is another server's response, which is passed on to the client.
type OtherAnswer struct {
	Status int
	Answer []byte
}

func (r *OtherAnswer) Error() string {
	return fmt.Sprintf("refused with %d: %.200s", r.Status, r.Answer)
}

// mayElsewhere reports whether a status of a put concerns the volume or its server, not the request.
func mayElsewhere(status int) bool {
	switch status {
	case fasthttp.StatusNotFound, fasthttp.StatusTooManyRequests, fasthttp.StatusInsufficientStorage:
		return true
	}
	return status >= 500
}

// appendPutPath appends the path of a put, with the passedParams that args contains. args may be nil.
func appendPutPath(b []byte, args *fasthttp.Args, a *allocate.Assignment) []byte {
	b = a.FID().AppendText(append(b, '/'))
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

// Submission describes a stored file to the client.
type Submission struct {
	FID      string `json:"fid"`
	FileName string `json:"fileName"`
	FileURL  string `json:"fileUrl"`
	Size     int64  `json:"size"`
	ETag     string `json:"eTag"`
}

// submissionOf builds a submission from a volume server's response to the put.
func submissionOf(a *allocate.Assignment, put []byte) (Submission, error) {
	var stored struct {
		Name string `json:"name"`
		Size int64  `json:"size"`
		ETag string `json:"eTag"`
	}
	at := a.Target.Locations[0]
	if err := json.Unmarshal(put, &stored); err != nil {
		return Submission{}, fmt.Errorf("%w: decode the response of %s: %w", node.ErrNotWritten, at.URL, err)
	}
	b := append(address.AppendBase(make([]byte, 0, 64), "", at.PublicURL), '/')
	fileURL := httpx.View(a.FID().AppendText(b))
	return Submission{FID: fileURL[len(b):], FileName: stored.Name, FileURL: fileURL, Size: stored.Size, ETag: stored.ETag}, nil
}
