package httpapi

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"io"
	"mime/multipart"
	"strings"

	"github.com/klauspost/compress/gzip"

	"weed/filer/internal/buffers"
	"weed/filer/internal/chunks"
	"weed/filer/internal/tree"
	"weed/internal/http/upload"
)

const (
	smallBodyBytes = 64 << 10 // forms up to this size are read into memory
	maxFieldBytes  = 64 << 10 // limit for a form field that is not the file
)

// content is a file that is being read from a request body.
type content struct {
	name   string // base name; "" if the client sent none
	cut    bool   // the name was truncated
	mime   string // as sent; "" if missing or uninformative
	r      io.Reader
	size   int64 // -1 if it is not known
	close  func()
	digest []digest

	forms *formReader // the form that r belongs to; nil for a raw body
}

// formReader finds the files in a streamed form.
type formReader struct{ *upload.FormReader }

// nextFile returns the next part with a file name, or nil if there is none. It skips other fields.
func (f *formReader) nextFile() (*content, error) {
	for {
		p, err := f.Next()
		if err == io.EOF {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		c, err := partContent(p, f)
		if err != nil || upload.IsFile(p) { // an unusable file name is an error; the part is not skipped as a field
			return c, err
		}
		if _, err := io.Copy(io.Discard, p); err != nil {
			return nil, upload.FormError(err)
		}
	}
}

// digest is a Content-MD5 to check. It may match either the content or its encoded form.
type digest struct {
	want  string
	coded hash.Hash // hash of the encoded form; nil without a Content-Encoding
}

// hasForm reports whether the body is a multipart form.
func (r *call) hasForm() bool {
	return strings.HasPrefix(strings.ToLower(r.header("Content-Type")), "multipart/form-data")
}

// open finds the file in a request's body. The caller closes it.
func (a writeRoutes) open(r *call) (*content, error) {
	body := r.body()
	kind := r.header("Content-Type")
	if r.header("Content-Range") != "" {
		return nil, fmt.Errorf("%w: Content-Range: a file is stored as a whole", tree.ErrParameter) // RFC 9110 section 14.5
	}
	if !r.hasForm() {
		part, err := upload.Parse([]byte(kind), []byte(r.header("Content-Disposition")), nil)
		if err != nil {
			return nil, err
		}
		c := &content{name: string(part.Name), cut: part.Cut, mime: string(part.Mime), r: body, size: r.length(), close: func() {}}
		return c, c.decode(r.header("Content-Encoding"), r.header("Content-Md5"))
	}
	var c *content
	var err error
	if r.length() >= 0 && r.length() <= smallBodyBytes {
		c, err = a.openSmallForm(r, body)
	} else {
		c, err = openForm(body, kind)
	}
	if err == nil {
		err = c.decode("", r.header("Content-Md5"))
	}
	return c, err
}

// openSmallForm reads a whole form into memory.
func (a writeRoutes) openSmallForm(r *call, body io.Reader) (*content, error) {
	buf, err := a.Windows.Get(r.ctx, buffers.ClassOf(r.length()))
	if err != nil {
		return nil, err
	}
	release := func() { a.Windows.Put(buf) }
	n, err := io.ReadFull(body, buf[:r.length()])
	if err != nil {
		release()
		return nil, fmt.Errorf("%w: %w", chunks.ErrSource, err)
	}
	part, err := upload.Parse([]byte(r.header("Content-Type")), nil, buf[:n])
	if err != nil {
		release()
		return nil, err
	}
	if part.More || mayBeS3Form(buf[:n]) {
		whole := bytes.NewReader(bytes.Clone(buf[:n]))
		release()
		return openForm(whole, r.header("Content-Type"))
	}
	coding := ""
	if part.Gzipped || int64(len(part.Data)) > a.cfg.ChunkBytes { // the upload needs other buffers, and must not wait for them while it holds buf
		part.Data = bytes.Clone(part.Data)
		release()
		release = func() {}
	}
	c := &content{name: string(part.Name), cut: part.Cut, mime: string(part.Mime), r: bytes.NewReader(part.Data),
		size: int64(len(part.Data)), close: release}
	if part.Gzipped {
		coding = "gzip"
	} else if c.size <= a.cfg.ChunkBytes {
		c.r = chunks.Held(part.Data)
	}
	if err = c.decode(coding, string(part.MD5)); err != nil {
		release()
	}
	return c, err
}

// openForm finds the first part with a file name in a streamed form. If there is none, it takes the first part.
func openForm(body io.Reader, kind string) (*content, error) {
	r, err := upload.NewFormReader(body, kind)
	if err != nil {
		return nil, err
	}
	forms := &formReader{r}
	var spare *content // the first part, if it is short
	for parts := 0; ; parts++ {
		p, err := forms.Next()
		switch {
		case err == io.EOF && spare != nil:
			return spare, nil
		case err == io.EOF:
			return nil, upload.ErrNoPart
		case err != nil:
			return nil, err
		case isS3Field(p.FormName()):
			return nil, errS3Form
		}
		c, err := partContent(p, forms)
		if err != nil || upload.IsFile(p) {
			return c, err
		}
		head, err := io.ReadAll(io.LimitReader(p, maxFieldBytes+1))
		switch {
		case err != nil:
			return nil, upload.FormError(err)
		case len(head) > maxFieldBytes && parts == 0: // too long for a field: it is the file
			c.r = io.MultiReader(bytes.NewReader(head), c.r)
			return c, nil
		case len(head) > maxFieldBytes:
			return nil, fmt.Errorf("%w: a field before the file is longer than %d bytes", upload.ErrMalformed, maxFieldBytes)
		case parts == 0:
			c.r, c.forms, c.size = bytes.NewReader(head), nil, int64(len(head))
			spare = c
		}
	}
}

// partContent reads a part's header.
func partContent(p *multipart.Part, forms *formReader) (*content, error) {
	part, err := upload.Parse([]byte(p.Header.Get("Content-Type")), []byte(p.Header.Get("Content-Disposition")), nil)
	if err != nil {
		return nil, err
	}
	c := &content{name: string(part.Name), cut: part.Cut, mime: string(part.Mime), r: p, size: -1, close: func() {}, forms: forms}
	return c, c.decode(p.Header.Get("Content-Encoding"), p.Header.Get("Content-Md5"))
}

// decode undoes a Content-Encoding, and records a Content-MD5 for the final check.
func (c *content) decode(coding, want string) error {
	d := digest{want: strings.TrimSpace(want)}
	switch strings.ToLower(strings.TrimSpace(coding)) {
	case "", "identity":
	case "gzip", "x-gzip":
		if d.want != "" {
			d.coded = md5.New() //nolint:gosec // see the import
			c.r = io.TeeReader(c.r, d.coded)
		}
		z, err := gzip.NewReader(c.r)
		if errors.Is(err, errAsked) {
			return err
		}
		if err != nil {
			return fmt.Errorf("%w: not a gzip stream", tree.ErrBody)
		}
		c.r, c.size = gunzipper{z}, -1
	default:
		return errCoding
	}
	if d.want != "" {
		c.digest = append(c.digest, d)
	}
	return nil
}

// gunzipper distinguishes a damaged gzip stream from a truncated body.
type gunzipper struct{ z *gzip.Reader }

func (g gunzipper) Read(p []byte) (int, error) {
	n, err := g.z.Read(p)
	if errors.Is(err, gzip.ErrChecksum) || errors.Is(err, gzip.ErrHeader) {
		err = fmt.Errorf("%w: damaged gzip stream", tree.ErrBody)
	}
	return n, err
}

// finish is called after the content was read. It checks that the body is complete, matches its digests, and has no other file.
func (c *content) finish(sum [md5.Size]byte) error {
	other, err := c.next(sum)
	if err == nil && other != nil {
		err = errManyFiles
	}
	return err
}

// next is like finish, but allows more files. It returns the next file of the form, or nil if there is none.
func (c *content) next(sum [md5.Size]byte) (other *content, err error) {
	if c.forms != nil {
		if other, err = c.forms.nextFile(); err != nil {
			return nil, err
		}
	}
	for _, d := range c.digest {
		if d.want != base64.StdEncoding.EncodeToString(sum[:]) &&
			(d.coded == nil || d.want != base64.StdEncoding.EncodeToString(d.coded.Sum(nil))) {
			return nil, errDigest
		}
	}
	return other, nil
}
