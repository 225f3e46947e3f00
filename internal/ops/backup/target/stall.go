package target

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"
)

// stallTime is how long a transfer may make no progress. A slow link needs much of it to empty the buffers of a socket.
const stallTime = time.Minute

// maxDocumentBytes bounds a listing or an error. A page of 1,000 names has less than a megabyte.
const maxDocumentBytes = 16 << 20

// watchedTransport ends a request that makes no progress. The library then repeats it.
type watchedTransport struct {
	next  http.RoundTripper
	limit time.Duration
}

// RoundTrip implements http.RoundTripper.
func (t watchedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(r.Context())
	timer := time.AfterFunc(t.limit, func() { cancel(fmt.Errorf("the transfer has made no progress for %v", t.limit)) })
	progress, end := func() { timer.Reset(t.limit) }, func() { timer.Stop(); cancel(nil) }
	r = r.WithContext(ctx)
	if r.Body != nil && r.Body != http.NoBody {
		r.Body = &watchedBody{r.Body, progress, func() {}}
	}
	response, err := t.next.RoundTrip(r)
	if err != nil {
		end()
		return nil, err
	}
	progress()
	response.Body = &watchedBody{response.Body, progress, end}
	if response.StatusCode == http.StatusOK && r.Method == http.MethodGet && !r.URL.Query().Has("prefix") && !r.URL.Query().Has("location") {
		return response, nil // a file, which Bucket.read repeats
	}
	// The library repeats a request, but not a body that breaks off. So a document is read here.
	defer response.Body.Close()
	document, err := io.ReadAll(io.LimitReader(response.Body, maxDocumentBytes))
	if err != nil {
		return nil, err
	}
	whole := *response
	whole.Body = io.NopCloser(bytes.NewReader(document))
	return &whole, nil
}

type watchedBody struct {
	io.ReadCloser
	progress, closed func()
}

func (b *watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if n > 0 {
		b.progress()
	}
	return n, err
}

func (b *watchedBody) Close() error {
	defer b.closed()
	return b.ReadCloser.Close()
}
