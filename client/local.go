package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"

	"weed/internal/blob"
	"weed/internal/http/zerocopy"
)

// Local is a volume server in the process of the client, which needs no connection to it: see Config.Local. Where it
// does not take a call, nothing has happened, and the client asks over the network, whoever has the volume by then.
type Local interface {
	// PutBlob is UploadTo for a blob whose bytes are in memory: the same checks, copies and durability, and the
	// *StatusError that a client of its port gets. It takes blobs of volumes whose only copy is here.
	// It returns when it is done with the bytes, whatever becomes of the caller meanwhile.
	PutBlob(fid blob.FileID, b *Blob) (res UploadResult, taken bool, err error)
	// OpenBlob opens the content of a blob, or the part that part names as DownloadOptions.Range does. It takes blobs that
	// it can answer for at once, by itself. body may go on after the bytes that at tells.
	OpenBlob(fid blob.FileID, part string) (body io.ReadCloser, at Extent, taken bool)
}

// Extent is a part of a blob, in bytes.
type Extent struct {
	Offset, Length int64
	Total          int64 // of the blob
}

// putLocal has the server in this process store a blob, if there is one and it takes that.
func (c *Client) putLocal(ctx context.Context, fid string, b *Blob) (res UploadResult, taken bool, err error) {
	if c.cfg.Local == nil || b.Reader != nil {
		return res, false, nil
	}
	id, err := blob.ParseFileID(fid)
	if err != nil {
		return res, false, nil //nolint:nilerr // UploadTo says so in its own words
	}
	for p := c.patience(); ; {
		if err := ctx.Err(); err != nil {
			return res, true, err
		}
		res, taken, err = c.cfg.Local.PutBlob(id, b)
		if err == nil || !p.wait(ctx, err) {
			return res, taken, err
		}
	}
}

// openLocal opens a blob on the server in this process, if there is one and it takes that; else it returns nil.
func (c *Client) openLocal(ctx context.Context, fid string, opts *DownloadOptions) *Download {
	if c.cfg.Local == nil || !opts.BytesOnly || opts.IfNoneMatch != "" || opts.AcceptGzip || opts.RawManifest || ctx.Err() != nil {
		return nil
	}
	id, err := blob.ParseFileID(fid)
	if err != nil {
		return nil
	}
	body, at, taken := c.cfg.Local.OpenBlob(id, opts.Range)
	if !taken {
		return nil
	}
	d := &Download{Meta: Meta{Size: at.Length, Total: at.Total, Offset: at.Offset}, ctx: ctx, c: c, fid: fid, left: at.Length, local: body}
	if d.left == 0 {
		d.end(io.EOF, true)
	}
	return d
}

// readLocal is Read for a blob of the server in this process.
func (d *Download) readLocal(p []byte) (int, error) {
	if err := d.ctx.Err(); err != nil {
		d.end(err, false)
		return 0, err
	}
	n, err := d.local.Read(p[:min(int64(len(p)), d.left)])
	d.left -= int64(n)
	switch {
	case d.left == 0:
		d.end(io.EOF, true)
	case err != nil:
		d.end(fmt.Errorf("download %s: %w: %w", d.fid, ErrUnavailable, noEOF(err)), false)
		return n, d.err
	}
	return n, nil
}

// relayer is a body from Local.OpenBlob that sends its file by itself.
type relayer interface {
	// RelayTo sends the next n bytes, or fails.
	RelayTo(to *net.TCPConn, n int64) (int64, error)
}

// relayLocal is Relay for such a blob. The system copies from a file by itself (sendfile).
func (d *Download) relayLocal(to *net.TCPConn, n int64) (sent int64, err error) {
	n = min(n, d.left)
	if body, ok := d.local.(relayer); ok {
		sent, err = body.RelayTo(to, n)
	} else {
		sent, err = zerocopy.Send(to, &io.LimitedReader{R: d.local, N: n})
	}
	d.left -= sent
	switch {
	case err == nil && d.left == 0:
		d.end(io.EOF, true)
		return sent, nil
	case err == nil && sent == n:
	case isTimeout(err), errors.Is(err, syscall.EPIPE), errors.Is(err, syscall.ECONNRESET), errors.Is(err, net.ErrClosed):
		d.end(&ReceiverError{err}, false)
	default:
		if err == nil {
			err = io.ErrUnexpectedEOF
		}
		d.end(fmt.Errorf("download %s: %w: %w", d.fid, ErrUnavailable, err), false)
	}
	return sent, d.err
}
