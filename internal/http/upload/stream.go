package upload

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
)

// MaxPartHead bounds the head of a form's part, and what stands before the first one, when a form is read as it comes.
const MaxPartHead = 64 << 10

// FormReader reads a form part by part, for forms that are too large for Parse. Its memory is bounded: mime/multipart
// keeps ten megabytes of a part's head.
type FormReader struct {
	parts *multipart.Reader
	body  io.Reader
	left  int // bytes that may be read before the next part's content, -1 for any number

	search fileSearch
}

// NewFormReader returns a reader of the form that body holds. It fails with ErrMalformed if the type has no boundary.
func NewFormReader(body io.Reader, contentType string) (*FormReader, error) {
	_, params, err := mime.ParseMediaType(contentType)
	if err != nil || params["boundary"] == "" {
		return nil, ErrMalformed
	}
	f := &FormReader{body: body}
	f.parts = multipart.NewReader(f, params["boundary"])
	return f, nil
}

// Read reads the form's bytes, for mime/multipart.
func (f *FormReader) Read(p []byte) (int, error) {
	if f.left == 0 {
		return 0, fmt.Errorf("the header of a part is longer than %d bytes", MaxPartHead)
	}
	if f.left > 0 && len(p) > f.left {
		p = p[:f.left]
	}
	n, err := f.body.Read(p)
	if f.left > 0 {
		f.left -= n
	}
	return n, err
}

// Next returns the next part, io.EOF after the last one. The one before has been read to its end.
func (f *FormReader) Next() (*multipart.Part, error) {
	f.left = MaxPartHead
	p, err := f.parts.NextRawPart()
	f.left = -1
	switch {
	case err == io.EOF:
		return nil, cmp.Or(f.search.check(), err)
	case err != nil:
		return nil, FormError(err)
	case f.search.parts == maxParts:
		return nil, fmt.Errorf("%w: more than %d parts", ErrMalformed, maxParts)
	}
	h := headerOf(p)
	if h.nested() {
		return nil, errNested
	}
	f.search.add(&h)
	return p, nil
}

// IsFile reports whether a part was sent with a file name, even if that name is unusable.
func IsFile(p *multipart.Part) bool { return len(headerOf(p).fileName) > 0 }

// FormError returns the kind of an error that a part's content was read with.
func FormError(err error) error {
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
		return ErrTruncated
	}
	return fmt.Errorf("%w: %w", ErrMalformed, err)
}
