// Package download notices a response that breaks off by the store's fault. Its status was 200, so no handler sees that failure.
package download

import (
	"context"
	"errors"
	"io"

	"weed/client"
)

// Cause is what status says about such a response.
const Cause = "a download broke off, because a chunk could not be read"

// Watch returns a body that calls failed if a chunk can't be read. That happens after the handler has returned.
func Watch(body io.ReadCloser, failed func(error)) io.ReadCloser { return &watched{body, failed} }

type watched struct {
	io.ReadCloser
	failed func(error)
}

func (w *watched) Read(p []byte) (int, error) {
	n, err := w.ReadCloser.Read(p)
	w.note(err)
	return n, err
}

// WriteTo lets the body bypass the memory of this process.
func (w *watched) WriteTo(to io.Writer) (int64, error) {
	n, err := io.Copy(to, w.ReadCloser)
	w.note(err)
	return n, err
}

// note knows the errors of volume servers. Any other error may come from a client that has left. A missing chunk may have expired,
// or another gateway may have deleted its object. If the object still exists, the next download fails at its start, and counts then.
func (w *watched) note(err error) {
	if (errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrShardsLost)) && !errors.Is(err, client.ErrNotFound) && !errors.Is(err, context.Canceled) {
		w.failed(err)
	}
}
