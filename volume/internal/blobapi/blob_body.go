package blobapi

import (
	"bufio"
	"errors"
	"io"
	"net"
	"os"

	"weed/internal/http/zerocopy"
	"weed/internal/wire"
	"weed/storage"
)

// blobBody streams a range of a blob on disk. With sendfile this process never sees the bytes, and they may change in the file after
// their verification. So the blob is checked again before the last bytes, and a response with wrong bytes never looks complete.
type blobBody struct {
	blob      *storage.Blob
	file      *os.File         // nil if the blob has no descriptor
	run       io.LimitedReader // what may be sent without a check
	held      int64            // the bytes after run
	failure   error            // of the check
	onFailure func(error)      // hears of a failed check; it may be nil
}

func (c *content) openBlob(start, length int64) (io.ReadCloser, error) {
	f, ok, err := c.blob.File(start)
	if err != nil {
		return nil, err
	}
	d := &blobBody{blob: c.blob, file: f, held: min(length, wire.RecheckBytes+1), onFailure: c.onFailure}
	if d.run = (io.LimitedReader{R: f, N: length - d.held}); !ok {
		// A coded copy has no descriptor, and each of its reads may be a request to another server.
		d.run.R = bufio.NewReaderSize(io.NewSectionReader(c.blob, start, length), int(min(length, 2*CopyLimitBytes)))
	}
	return d, nil
}

// next releases the last bytes when they are due. It returns io.EOF after them.
func (d *blobBody) next() error {
	switch {
	case d.run.N > 0:
		return nil
	case d.held == 0:
		return io.EOF
	case d.failure != nil:
		return d.failure
	}
	if d.failure = d.blob.Recheck(d.file); d.failure == nil {
		d.run.N, d.held = d.held, 0
		return nil
	}
	if d.onFailure != nil {
		d.onFailure(d.failure)
	}
	// A server that is killed or loses its disk often stops just here, and its reader should go on with another copy. One more byte
	// tells the reader that the bytes so far are not to be trusted.
	if errors.Is(d.failure, storage.ErrCorrupt) && d.held > wire.RecheckBytes {
		d.run.N, d.held = 1, wire.RecheckBytes
		return nil
	}
	return d.failure
}

func (d *blobBody) Read(p []byte) (int, error) {
	if err := d.next(); err != nil {
		return 0, err
	}
	n, err := d.run.Read(p)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF // the file was truncated
	}
	return n, err
}

// send passes the next n bytes, or all that are left, to a function that sends a file by itself.
func (d *blobBody) send(n int64, through func(*io.LimitedReader) (int64, error)) (sent int64, _ error) {
	for n = min(n, d.run.N+d.held); sent < n; {
		if err := d.next(); err != nil {
			return sent, err
		}
		wanted := min(n-sent, d.run.N)
		moved, err := through(&io.LimitedReader{R: d.run.R, N: wanted})
		if sent, d.run.N = sent+moved, d.run.N-moved; err != nil {
			return sent, err
		}
		if moved < wanted {
			return sent, io.ErrUnexpectedEOF
		}
	}
	return sent, nil
}

// WriteTo keeps sendfile, which fasthttp uses for a file in a LimitedReader.
func (d *blobBody) WriteTo(w io.Writer) (int64, error) {
	sent, err := d.send(d.run.N+d.held, func(r *io.LimitedReader) (int64, error) { return io.Copy(w, r) })
	if err != nil {
		// The client must get all bytes up to wire.RecheckBytes. fasthttp drops its buffer after an error, and flushes it before any file.
		_, _ = io.Copy(w, &io.LimitedReader{R: d.file})
	}
	return sent, err
}

// RelayTo keeps sendfile for a client in this process.
func (d *blobBody) RelayTo(to *net.TCPConn, n int64) (int64, error) {
	return d.send(n, func(r *io.LimitedReader) (int64, error) { return zerocopy.Send(to, r) })
}

// Close closes the descriptor.
func (d *blobBody) Close() error {
	if d.file == nil {
		return nil
	}
	return d.file.Close()
}
