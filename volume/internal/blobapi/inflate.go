package blobapi

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"

	"weed/internal/http/upload"
	"weed/storage"
	"weed/volume/internal/httperr"
)

// maxMemoryInflateBytes is the length of content up to which it is inflated in memory before it is sent.
const maxMemoryInflateBytes = int64(1 << 20)

// gzipReaders keeps the windows and tables of decoders.
var gzipReaders = sync.Pool{New: func() any { return new(gzip.Reader) }}

// inflate turns the content of a needle that is stored compressed into the uncompressed bytes, for a client
// that does not take gzip or that asks for a range. Short content is inflated in memory, long content while
// it is sent.
func (c *content) inflate() error {
	n := c.needle
	size, err := c.inflatedSize()
	if err != nil {
		return err
	}
	if c.blob == nil && size <= maxMemoryInflateBytes {
		data, err := upload.Gunzip(nil, n.Data, int(maxMemoryInflateBytes))
		if err != nil {
			return fmt.Errorf("inflate: %w: %w", storage.ErrCorrupt, err)
		}
		plain := *n
		plain.Data, plain.Gzipped = data, false
		c.needle, c.size = &plain, int64(len(data))
		return nil
	}
	compressed := c.detach()
	c.blob, c.size, c.forward = nil, size, true
	c.open = func(start, length int64) (io.ReadCloser, error) {
		return compressed.openInflated(start, length, size)
	}
	return nil
}

// inflatedSize returns the length of the uncompressed content. The gzip trailer has that length, unless the stream has several members.
func (c *content) inflatedSize() (int64, error) {
	if err := c.findMembers(); err != nil {
		return 0, err
	}
	if c.several {
		z := gzipReaders.Get().(*gzip.Reader)
		defer gzipReaders.Put(z)
		err := z.Reset(c.stored())
		var size int64
		if err == nil {
			size, err = io.Copy(io.Discard, z)
		}
		if err != nil {
			return 0, fmt.Errorf("inflate: %w: %w", storage.ErrCorrupt, err)
		}
		return size, nil
	}
	if c.blob != nil {
		return c.blob.ContentSize()
	}
	return storage.ContentSize(c.needle.Data, true), nil
}

// stored returns the bytes of a needle as they are stored.
func (c *content) stored() io.Reader {
	if c.blob != nil {
		return io.NewSectionReader(c.blob, 0, c.blob.DataSize())
	}
	return bytes.NewReader(c.needle.Data)
}

// inflatedHead returns up to n bytes from the beginning of the uncompressed content, fewer if it is damaged.
func (c *content) inflatedHead(n int) []byte {
	z := gzipReaders.Get().(*gzip.Reader)
	defer gzipReaders.Put(z)
	if z.Reset(c.stored()) != nil {
		return nil
	}
	head := make([]byte, n)
	n, _ = io.ReadFull(z, head) // the type is guessed from the bytes that can be read
	return head[:n]
}

// openInflated streams length bytes of the uncompressed content from start on, in bounded memory. size is
// the length of the whole.
func (c *content) openInflated(start, length, size int64) (io.ReadCloser, error) {
	z := gzipReaders.Get().(*gzip.Reader)
	r := &inflater{z: z, end: start + length, size: size}
	err := z.Reset(c.stored())
	if err == nil {
		err = skip(z, start)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("inflate: %w: %w", storage.ErrCorrupt, err), r.Close())
	}
	r.at = start
	return r, nil
}

// inflater reads uncompressed content up to end. If that is the end of the content, it holds back the last byte until the gzip checksum is
// verified. So a damaged stream never looks complete to the client.
type inflater struct {
	z             *gzip.Reader // nil after Close
	at, end, size int64
}

func (r *inflater) Read(b []byte) (int, error) {
	if r.at >= r.end {
		return 0, io.EOF
	}
	n, err := r.z.Read(b[:min(int64(len(b)), r.end-r.at)])
	r.at += int64(n)
	switch {
	case err == io.EOF && r.at == r.size:
		return n, nil // sound
	case err == io.EOF:
		err = io.ErrUnexpectedEOF
	case err == nil && n > 0 && r.at == r.size:
		var beyond [1]byte
		if m, e := r.z.Read(beyond[:]); m > 0 || e != io.EOF {
			n, err = n-1, errors.Join(errors.New("the content is longer than its gzip stream says, or damaged"), e)
		}
	}
	if err != nil {
		return n, fmt.Errorf("inflate: %w: %w", storage.ErrCorrupt, err)
	}
	return n, nil
}

// Close gives the decoder back.
func (r *inflater) Close() error {
	if r.z == nil {
		return nil
	}
	err := r.z.Close()
	gzipReaders.Put(r.z)
	r.z = nil
	return err
}

// inflateTo writes the content of data, which may have several members, to w. Anything but an intact gzip stream is ErrGzip,
// more content than limit bytes is ErrTooLarge.
func inflateTo(w io.Writer, data []byte, limit int64) error {
	z := gzipReaders.Get().(*gzip.Reader)
	defer gzipReaders.Put(z)
	source, size := bytes.NewReader(data), int64(0)
	for first := true; first || source.Len() > 0; first = false {
		// Read member by member. Otherwise gzip.Reader accepts a stream that ends inside the header of a further member.
		if err := z.Reset(source); err != nil {
			return fmt.Errorf("%w: %w", httperr.ErrGzip, err)
		}
		z.Multistream(false)
		n, err := io.Copy(w, io.LimitReader(z, limit-size+1))
		size += n
		switch {
		case err != nil:
			return fmt.Errorf("%w: %w", httperr.ErrGzip, err)
		case size > limit:
			return fmt.Errorf("%w: more than %d bytes when inflated", httperr.ErrTooLarge, limit)
		}
	}
	return nil
}

// skip reads and discards n bytes.
func skip(r io.Reader, n int64) error {
	_, err := io.CopyN(io.Discard, r, n)
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
