package reply

import (
	"bytes"
	"context"
	"encoding/xml"
	"io"
	"time"

	"weed/internal/meta/confirm"
)

// LateErrors takes the errors that come after the status 200 was sent.
type LateErrors interface {
	// LateError returns the element that ends the document.
	LateError(err error) []byte
	// Watch returns a body that reports its failure.
	Watch(body io.ReadCloser) io.ReadCloser
}

// Pending reports whether the work of Slowly goes on after the handler has returned. The work still uses the request.
func (w *Writer) Pending() bool { return w.pending }

// Slowly responds with the document that work returns. If work takes longer than interval, Slowly does what S3 does: it sends 200 before
// the outcome is known, then a blank in each interval so that the client waits, and then the document or the error.
// Most errors come sooner, and get their own status.
// work may outlive the call, so it must not touch the response. Its context ends when the client goes away.
// headers, unless nil, is called if work succeeds before the response has begun.
func (w *Writer) Slowly(ctx context.Context, interval time.Duration, work func(ctx context.Context) ([]byte, error), headers func()) error {
	ctx, cancel := context.WithCancel(ctx)
	a := &slowAnswer{late: w.late, cancel: cancel, done: make(chan struct{}), text: []byte(xml.Header), blanks: time.NewTicker(interval)}
	go func() {
		defer close(a.done)
		if a.document, a.err = work(ctx); a.err == nil {
			a.err = confirm.Wait(ctx)
		}
	}()
	waiting := a.blanks.C
	if !w.http.Request.Header.IsHTTP11() { // HTTP/1.0 has no chunks for a body of unknown length
		waiting = nil
	}
	select {
	case <-a.done:
		_ = a.Close()
		if a.err != nil {
			return a.err
		}
		if headers != nil {
			headers()
		}
		return w.XML(a.document)
	case <-waiting:
	}
	w.pending = true
	w.http.Response.Header.SetContentType("application/xml")
	w.http.Response.SetBodyStream(a, -1)
	return nil
}

// A slowAnswer is the body of a response whose outcome is not known yet.
type slowAnswer struct {
	late   LateErrors
	cancel context.CancelFunc
	blanks *time.Ticker
	text   []byte // to be read next
	ended  bool   // with text

	done     chan struct{} // closed when these are set:
	document []byte
	err      error
}

func (a *slowAnswer) Read(p []byte) (int, error) {
	for len(a.text) == 0 {
		if a.ended {
			return 0, io.EOF
		}
		select {
		case <-a.done:
			a.text, a.ended = a.end(), true
		case <-a.blanks.C:
			a.text = []byte{' '}
		}
	}
	n := copy(p, a.text)
	a.text = a.text[n:]
	return n, nil
}

// end returns what follows the XML declaration and the blanks.
func (a *slowAnswer) end() []byte {
	if a.err == nil {
		return bytes.TrimPrefix(a.document, []byte(xml.Header))
	}
	return a.late.LateError(a.err)
}

// Close waits for the work: it uses strings of the request, whose buffer is used again after this.
func (a *slowAnswer) Close() error {
	a.blanks.Stop()
	a.cancel()
	<-a.done
	return nil
}
