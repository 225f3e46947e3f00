package upload

import (
	"bufio"
	"crypto/md5" //nolint:gosec // Content-MD5 (RFC 1864)
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"io"
	"strings"

	"github.com/klauspost/compress/gzip"
)

// Kinds of error of a File, beside those of Parse and ErrNotGzip. All of them are the client's fault (400).
var (
	ErrDigest    = errors.New("the content does not match its Content-MD5: send it again")
	ErrManyFiles = errors.New("the form has several files, and one is stored at a time: send each by itself")
	ErrCoding    = errors.New("unknown Content-Encoding: send the content as it is, or as gzip")
)

// maxFormField bounds a form's field that stands before the file.
const maxFormField = 64 << 10

// File is the file in a request's body that is read as it comes, for bodies that are too large for Parse. What it reads is
// the content: a gzip coding is undone.
type File struct {
	Name string // base name, "" if none was given
	Mime string // type as sent, "" if none or uninformative

	r       io.Reader
	forms   *FormReader // nil for a raw body
	digests []string    // that the content or its coded form must have
	sum     hash.Hash   // of the content, nil without digests
	coded   hash.Hash   // of its coded form, nil without one
}

// Header are the fields of a request's header that say what its body is.
type Header struct {
	ContentType, ContentDisposition, ContentEncoding, ContentMD5 []byte
}

// OpenFile finds the file in a body, where Parse would find it. It reads no further than to the file's first bytes.
func OpenFile(body io.Reader, h Header) (*File, error) {
	_, isForm, err := formBoundary(h.ContentType)
	if err != nil {
		return nil, err
	}
	if !isForm {
		part, err := Parse(h.ContentType, h.ContentDisposition, nil)
		if err != nil {
			return nil, err
		}
		f := &File{Name: string(part.Name), Mime: string(part.Mime), r: body}
		return f, f.decode(string(h.ContentEncoding), string(h.ContentMD5))
	}
	forms, err := NewFormReader(body, string(h.ContentType))
	if err != nil {
		return nil, err
	}
	f := &File{forms: forms}
	coding, digest, err := f.findPart()
	if err == nil {
		err = f.decode(coding, digest, string(h.ContentMD5))
	}
	return f, err
}

// findPart goes to the first part with a file name. A first part without one is the file if it is too long for a field.
func (f *File) findPart() (coding, digest string, err error) {
	for first := true; ; first = false {
		p, err := f.forms.Next()
		if err == io.EOF {
			return "", "", ErrNoPart
		}
		if err != nil {
			return "", "", err
		}
		h := headerOf(p)
		data := bufio.NewReaderSize(partReader{decoded(p)}, maxFormField)
		if len(h.fileName) == 0 {
			if _, err := data.Peek(maxFormField); err != nil { // a field
				if _, err := io.Copy(io.Discard, data); err != nil {
					return "", "", err
				}
				continue
			}
			if !first {
				return "", "", fmt.Errorf("%w: a field before the file has %d bytes or more", ErrMalformed, maxFormField)
			}
		}
		part := h.part(nil)
		f.Name, f.Mime, f.r = string(part.Name), string(part.Mime), data
		return string(h.encoding), string(h.md5), nil
	}
}

// partReader says of what kind the errors of a part are.
type partReader struct{ io.Reader }

func (r partReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != nil && err != io.EOF {
		err = FormError(err)
	}
	return n, err
}

// decode undoes a coding and notes the digests.
func (f *File) decode(coding string, digests ...string) error {
	for _, d := range digests {
		if d = strings.TrimSpace(d); d != "" {
			f.digests = append(f.digests, d)
			f.sum = md5.New() //nolint:gosec // see the import
		}
	}
	switch strings.ToLower(strings.TrimSpace(coding)) {
	case "", "identity":
		return nil
	case "gzip", "x-gzip":
	default:
		return ErrCoding
	}
	if f.sum != nil {
		f.coded = md5.New() //nolint:gosec // see the import
		f.r = io.TeeReader(f.r, f.coded)
	}
	z, err := gzip.NewReader(f.r)
	if err != nil {
		return gzipError(err)
	}
	f.r = z
	return nil
}

// Read reads the content. io.EOF says that it is whole; every other error that it is not, in which case one that is none
// of this package is the body's own.
func (f *File) Read(p []byte) (int, error) {
	n, err := f.r.Read(p)
	if f.sum != nil {
		_, _ = f.sum.Write(p[:n])
	}
	return n, gzipError(err)
}

func gzipError(err error) error {
	if errors.Is(err, gzip.ErrChecksum) || errors.Is(err, gzip.ErrHeader) {
		return ErrNotGzip
	}
	return err
}

// Finish checks, after all of the content was read, its digests, and that there is no other file in the form.
func (f *File) Finish() error {
	for f.forms != nil {
		p, err := f.forms.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
		if IsFile(p) {
			return ErrManyFiles
		}
		if _, err := io.Copy(io.Discard, p); err != nil {
			return FormError(err)
		}
	}
	for _, want := range f.digests {
		if !isDigest(want, f.sum) && !isDigest(want, f.coded) {
			return ErrDigest
		}
	}
	return nil
}

func isDigest(want string, sum hash.Hash) bool {
	return sum != nil && want == base64.StdEncoding.EncodeToString(sum.Sum(nil))
}
