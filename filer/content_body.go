package filer

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"

	"weed/client"
	"weed/filer/store"
	"weed/internal/httprange"
	"weed/internal/outage"
)

// relayFromBytes is the length from which on content goes from the volume server's connection to the client's without being
// copied by this process, as far as the system can.
const relayFromBytes = 256 << 10

// contentBody is a run of a content's bytes as the body of an answer. Until it is closed nobody deletes the chunks.
type contentBody struct {
	*contentReader
	reading *reading   // nil when it is closed
	path    store.Path // for the log, "" if others say what went wrong
	left    int64
	gone    error // a *client.ReceiverError: nobody takes the rest
}

// openBody opens the bytes from start on. On success the first of them are on their way.
func (f *Filer) openBody(ctx context.Context, chunks []Chunk, start, length int64) (*contentBody, error) {
	reading := f.reads.begin()
	reading.hold(chunks)
	content, err := f.openContent(ctx, chunks, start, length)
	if err != nil {
		f.reads.end(reading)
		return nil, err
	}
	return &contentBody{contentReader: content, reading: reading, left: length}, nil
}

// Read implements io.Reader.
func (b *contentBody) Read(p []byte) (int, error) {
	n, err := b.contentReader.Read(p)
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
			b.gone = err // move does not tell when bytes have moved before it
		}
		return n, err
	})
	b.moved(sent, err)
	return sent, err
}

var brokenOff = outage.Kind{Began: "an answer was broken off", Level: slog.LevelError}

// moved counts what has gone to the client, and logs what keeps it from the rest.
func (b *contentBody) moved(n int64, err error) {
	b.left -= n
	b.f.metrics.getBytes.Add(uint64(n))
	if err != nil && err != io.EOF && b.gone == nil && b.path != "" && b.ctx.Err() == nil {
		b.f.troubles.Note(&brokenOff, b.path, err, "path", string(b.path))
	}
}

// WriteTo implements io.WriterTo. Much goes past the memory of this process if w can do that, else through buffers that are
// wider than those of io.Copy.
func (b *contentBody) WriteTo(w io.Writer) (sent int64, err error) {
	if to, ok := w.(io.ReaderFrom); ok && b.left >= relayFromBytes {
		return to.ReadFrom(b)
	}
	buf, release := b.f.copies.get(b.left)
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
		b.contentReader.Close()
		b.f.reads.end(b.reading)
		b.reading = nil
	}
	return nil
}

// rangesBody is a multipart/byteranges body. It opens each range only when its turn comes.
type rangesBody struct {
	open   func(start, length int64) (io.ReadCloser, error)
	layout httprange.Multipart
	next   int    // range
	text   []byte // is read before part
	part   io.ReadCloser
}

// begin goes to the next range, which part is.
func (b *rangesBody) begin(part io.ReadCloser) {
	b.part, b.text = part, b.layout.AppendPartHeader(b.text[:0], b.next)
	b.next++
}

// Read implements io.Reader.
func (b *rangesBody) Read(p []byte) (int, error) {
	for {
		if len(b.text) > 0 {
			n := copy(p, b.text)
			b.text = b.text[n:]
			return n, nil
		}
		if b.part != nil {
			n, err := b.part.Read(p)
			if err == io.EOF {
				err = b.Close()
			}
			if n > 0 || err != nil {
				return n, err
			}
			continue
		}
		switch ranges := b.layout.Ranges; {
		case b.next < len(ranges):
			part, err := b.open(ranges[b.next].Start, ranges[b.next].Length)
			if err != nil {
				return 0, err
			}
			b.begin(part)
		case b.next == len(ranges):
			b.text = b.layout.AppendEnd(nil)
			b.next++
		default:
			return 0, io.EOF
		}
	}
}

// Close implements io.Closer.
func (b *rangesBody) Close() error {
	part := b.part
	if b.part = nil; part == nil {
		return nil
	}
	return part.Close()
}
