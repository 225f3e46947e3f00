package chunks

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"

	"weed/client"
	"weed/filer/codec"
	"weed/internal/cluster/live"
	"weed/internal/task/outage"
)

// relayFromBytes is the smallest length that is relayed. The kernel then moves the bytes from the volume server's connection to the client's
// connection, where the system supports that.
const relayFromBytes = 256 << 10

// contentBody is a byte range of a content, used as a response body. This process does not delete the chunks until the body is closed.
type contentBody struct {
	*Reader
	reading *Reading // nil when it is closed
	name    string   // for the log; "" if the caller reports errors
	left    int64
	gone    error // a *client.ReceiverError: the client has stopped reading
}

// Open opens length bytes from start. On success the first bytes are already in flight. If name is not empty, a later failure is logged.
func (s *Store) Open(ctx context.Context, name string, chunks []codec.Chunk, start, length int64) (io.ReadCloser, error) {
	return s.OpenFile(ctx, name, chunks, nil, start, length)
}

// OpenFile is Open for a content whose small chunks may be merged meanwhile.
func (s *Store) OpenFile(ctx context.Context, name string, chunks []codec.Chunk, current Current, start, length int64) (io.ReadCloser, error) {
	if len(chunks) == 1 && chunks[0].Data != "" { // inline content: there is no blob to fetch or to protect from deletion
		s.CountRead(int(length))
		return recorded{strings.NewReader(chunks[0].Data[start : start+length])}, nil
	}
	reading := s.Hold(chunks)
	content, err := s.openReader(ctx, chunks, current, start, length)
	if err != nil {
		reading.Release()
		return nil, err
	}
	return &contentBody{Reader: content, reading: reading, name: name, left: length}, nil
}

// Read implements io.Reader.
func (b *contentBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	b.moved(int64(n), err)
	return n, err
}

// RelayTo implements httpx.Relay.
func (b *contentBody) RelayTo(tcp *net.TCPConn, n int64) (int64, error) {
	if b.gone != nil {
		return 0, b.gone
	}
	sent, err := b.move(func(d source, most int64) (int64, error) {
		n, err := d.Relay(tcp, min(most, n))
		if receiver := (*client.ReceiverError)(nil); errors.As(err, &receiver) {
			b.gone = err // move drops the error if some bytes were sent before it
		}
		return n, err
	})
	b.moved(sent, err)
	return sent, err
}

var brokenOff = outage.Kind{Began: "a response was interrupted", Level: slog.LevelError}

// moved counts the bytes that were sent to the client, and logs an error that ends the read early.
func (b *contentBody) moved(n int64, err error) {
	b.left -= n
	b.owner.getBytes.Add(uint64(n))
	if errors.Is(err, client.ErrNotFound) && len(b.pieces) > 0 {
		b.owner.lost.add(b.pieces[0].chunk.FID)
	}
	if b.span != nil && err != nil && err != io.EOF {
		b.span.Fail("the content could not be read: " + err.Error())
	}
	if err != nil && err != io.EOF && b.gone == nil && b.name != "" && b.ctx.Err() == nil {
		b.owner.cfg.Troubles.Note(&brokenOff, b.name, err, "path", b.name)
	}
}

// WriteTo implements io.WriterTo. A large body bypasses the memory of this process if w supports that. Otherwise WriteTo uses larger buffers than
// io.Copy does.
func (b *contentBody) WriteTo(w io.Writer) (sent int64, err error) {
	if to, ok := w.(io.ReaderFrom); ok && b.left >= relayFromBytes {
		return to.ReadFrom(b)
	}
	buf, release := b.owner.copies.get(b.left)
	defer release()
	for {
		n, err := b.Read(buf)
		if n > 0 {
			m, bad := w.Write(buf[:n])
			if sent += int64(m); bad != nil {
				return sent, bad
			}
		}
		if err == io.EOF {
			return sent, nil
		}
		if err != nil {
			return sent, err
		}
	}
}

// Close implements io.Closer.
func (b *contentBody) Close() error {
	if b.reading != nil {
		b.Reader.Close()
		b.reading.Release()
		b.reading = nil
	}
	return nil
}

// NameBody sets the name under which later failures of a body from Open are logged.
func NameBody(body io.ReadCloser, name string) {
	if b, ok := body.(*contentBody); ok {
		b.name = name
	}
}

// ReadSmall reads a chunk that is a whole blob into buf.
func (s *Store) ReadSmall(ctx context.Context, chunks []codec.Chunk, buf []byte) ([]byte, error) {
	span := live.Of(ctx)
	span.Enter(live.Blobs)
	defer span.Leave(live.Blobs)
	defer s.Hold(chunks).Release()
	c := &chunks[0]
	data, err := s.cfg.Client.GetBytes(ctx, c.FID.String(), buf)
	if err != nil {
		return nil, err
	}
	if int64(len(data)) != c.Size {
		return nil, fmt.Errorf("%w: %s has %d bytes instead of %d", ErrMismatch, c.FID, len(data), c.Size)
	}
	s.CountRead(len(data))
	return data, nil
}
