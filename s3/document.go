package s3

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"weed/internal/http/httpx"
	"weed/s3/s3err"
)

const (
	// documentBudgetBytes bounds the XML and JSON of all requests together.
	documentBudgetBytes = 64 << 20
	// parsersAtOnce bounds the rest of their memory: the tree of a document can be many times larger than its text. A parser never
	// waits for a client, so a slow client can't hold one.
	parsersAtOnce = 4
)

// A document is the body of a request that sends XML or JSON. It counts against the budget until the handler returns.
type document struct {
	body *httpx.Body
	text bytes.Reader // of the body
}

func (d *document) release() { d.body.Release() }

// receiveDocument reads the body, and checks it against the signature and the checksums.
func (c *exchange) receiveDocument(maxBytes int64) error {
	if err := c.readDocument(maxBytes); err != nil {
		return err
	}
	d := &c.document
	d.text.Reset(d.body.Bytes)
	_, err := io.Copy(io.Discard, c.Body)
	c.Document.Text = d.body.Bytes
	return err
}

// readDocument only reads the body.
func (c *exchange) readDocument(maxBytes int64) (err error) {
	d := &c.document
	d.body, err = httpx.ReadBody(c.http, c.server.documents, maxBytes)
	switch {
	case errors.Is(err, httpx.ErrTooLarge):
		return documentTooLarge(maxBytes)
	case errors.Is(err, httpx.ErrBusy):
		return fmt.Errorf("%w: %w", s3err.SlowDown.For("too many request documents are in flight"), err)
	case errors.Is(err, httpx.ErrBodyTimeout):
		return s3err.RequestTimeout
	case err != nil:
		return s3err.IncompleteBody
	}
	return nil
}

func documentTooLarge(maxBytes int64) error {
	return s3err.MaxMessageLengthExceeded.For("the body of this operation has at most %d bytes", maxBytes)
}
