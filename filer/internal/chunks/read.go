package chunks

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"weed/client"
	"weed/filer/codec"
	"weed/internal/cluster/live"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

const (
	// Bytes that are not relayed are copied through one of a few large buffers. If all large buffers are in use, a small buffer is used.
	wideBytes, wideBuffers = 256 << 10, 16
	narrowBytes            = 32 << 10
	// readAttempts bounds the attempts at one position in a chunk. Any progress resets the count.
	readAttempts = 5
)

// copyBuffers holds the buffers for reads of large files.
type copyBuffers struct {
	wide   chan []byte // free buffers; nil stands for a buffer that is not allocated yet
	narrow sync.Pool
}

func newCopyBuffers() *copyBuffers {
	c := &copyBuffers{wide: make(chan []byte, wideBuffers), narrow: sync.Pool{New: func() any { b := make([]byte, narrowBytes); return &b }}}
	for range wideBuffers {
		c.wide <- nil
	}
	return c
}

// get returns a buffer for a read of n bytes, and a function that releases it.
func (c *copyBuffers) get(n int64) (b []byte, release func()) {
	if n > narrowBytes {
		select {
		case b = <-c.wide:
			if b == nil {
				b = make([]byte, wideBytes)
			}
			return b, func() { c.wide <- b }
		default:
		}
	}
	p := c.narrow.Get().(*[]byte)
	return *p, func() { c.narrow.Put(p) }
}

// piece is the part of a chunk that a read needs.
type piece struct {
	chunk         *codec.Chunk
	chunkAt       int64 // where the chunk begins in the content
	offset        int64 // within the blob
	length        int64
	appetite      int64 // how much of it is worth computing at once; 0 is firstAppetite
	interruptions int   // responses that have broken off since the last bytes
	stalled       bool  // the last of them has timed out
	withdrawn     bool  // see wire.RecheckBytes
}

// byteRange returns the Range header for a piece, "" for a whole blob.
func (p *piece) byteRange() string {
	if p.offset == 0 && p.length == p.chunk.BlobSize() {
		return ""
	}
	return rangeOf(p.offset, p.length)
}

func rangeOf(offset, length int64) string {
	return "bytes=" + strconv.FormatInt(offset, 10) + "-" + strconv.FormatInt(offset+length-1, 10)
}

// accept returns a response if it has the bytes of the piece, and closes it otherwise.
func (p *piece) accept(d *client.Download) (source, error) {
	if d.Total >= 0 && d.Total != p.chunk.BlobSize() || d.Size >= 0 && d.Size != p.length || d.Offset != p.offset {
		_ = d.Close()
		return nil, fmt.Errorf("%w: %s has %d bytes instead of %d", ErrMismatch, p.chunk.FID, d.Total, p.chunk.BlobSize())
	}
	return d, nil
}

// Reader reads a byte range of a file, chunk by chunk. It never ends early without an error.
type Reader struct {
	ctx    context.Context
	cancel context.CancelFunc
	owner  *Store
	span   *live.Span // nil unless the request is traced
	pieces []piece    // the remaining pieces; the first is being read
	now    source
	ahead  readAhead

	current Current // nil unless the content is a file

	began time.Time // when the first bytes were there
	moved int64
}

// firstAppetite is how much is computed for a client whose speed is not known.
const firstAppetite = 256 << 10

// appetite returns how much the client will take before a computed window may lose its memory. The buffers of the sockets make any client
// look quick at first, so no window is much longer than all that the client has taken.
func (r *Reader) appetite() int64 {
	share := min(float64(holdTime)/float64(max(time.Since(r.began), 1)), 2)
	return max(int64(float64(r.moved)*share), 1)
}

// source yields the bytes of a piece: a *client.Download, a computed fragment, or zeros.
type source interface {
	io.ReadCloser
	Relay(to *net.TCPConn, n int64) (int64, error)
}

// OpenReader opens length bytes from start. On success the first bytes are already in flight.
func (s *Store) OpenReader(ctx context.Context, chunks []codec.Chunk, start, length int64) (*Reader, error) {
	return s.openReader(ctx, chunks, nil, start, length)
}

func (s *Store) openReader(ctx context.Context, chunks []codec.Chunk, current Current, start, length int64) (*Reader, error) {
	r := &Reader{owner: s, span: live.Of(ctx), current: current}
	r.span.Enter(live.Blobs)
	defer r.span.Leave(live.Blobs)
	r.ctx, r.cancel = context.WithCancel(ctx)
	r.pieces = piecesOf(chunks, start, length)
	if len(r.pieces) == 0 {
		return r, nil
	}
	err := s.checkLost(r.ctx, r.pieces[1:])
	if err == nil {
		r.now, err = r.openFirst()
	}
	if err != nil {
		r.Close()
		return nil, err
	}
	r.began = time.Now()
	return r, nil
}

func piecesOf(chunks []codec.Chunk, start, length int64) (pieces []piece) {
	var at int64
	for i := range chunks {
		c := &chunks[i]
		if from := max(start, at); from < at+c.Size && from < start+length {
			pieces = append(pieces, piece{chunk: c, chunkAt: at, offset: c.Skip + from - at, length: min(at+c.Size, start+length) - from})
		}
		at += c.Size
	}
	return pieces
}

// openPiece asks for the bytes of a piece.
func (s *Store) openPiece(ctx context.Context, p piece) (source, error) {
	if data := p.chunk.Data; data != "" {
		return recorded{strings.NewReader(data[p.offset : p.offset+p.length])}, nil
	}
	if p.chunk.IsGap() {
		return zeros{}, nil
	}
	if p.chunk.IsFragment() {
		return s.openFragment(ctx, p)
	}
	return s.openBlob(ctx, p)
}

func (s *Store) openBlob(ctx context.Context, p piece) (source, error) {
	d, err := s.cfg.Client.Download(ctx, p.chunk.FID.String(), client.DownloadOptions{BytesOnly: true, Range: p.byteRange()})
	if err != nil {
		if errors.Is(err, client.ErrShardsLost) {
			s.lost.add(p.chunk.FID)
		}
		return nil, err
	}
	return p.accept(d)
}

// Read reads the next bytes.
func (r *Reader) Read(b []byte) (int, error) {
	n, err := r.move(func(d source, most int64) (int64, error) {
		n, err := d.Read(b[:min(int64(len(b)), most)])
		return int64(n), err
	})
	return int(n), err
}

// move calls take to consume up to most bytes of the current source, and returns the number of bytes consumed. If a connection breaks, move
// reconnects, to another replica if there is one.
func (r *Reader) move(take func(d source, most int64) (int64, error)) (int64, error) {
	r.span.Enter(live.Blobs)
	defer r.span.Leave(live.Blobs)
	for failures := 0; ; {
		if len(r.pieces) == 0 {
			return 0, io.EOF
		}
		p := &r.pieces[0]
		if p.length == 0 {
			r.advance()
			continue
		}
		if p.withdrawn {
			return 0, fmt.Errorf("chunk %s: %w", p.chunk.FID, errWithdrawn)
		}
		var n int64
		var err error
		if r.now == nil {
			p.appetite = r.appetite()
			if r.now, err = r.openNow(); errors.Is(err, client.ErrLate) {
				return 0, err // it has waited as long as a request may
			}
		} else {
			n, err = take(r.now, p.length)
			p.offset += n
			p.length -= n
			r.moved += n
			_, isResponse := r.now.(*client.Download)
			p.withdrawn = isResponse && p.length == wire.RecheckBytes && errors.Is(err, client.ErrUnavailable)
			if n > 0 {
				p.interruptions = 0
			} else if err != nil {
				p.interruptions, p.stalled = p.interruptions+1, errors.Is(err, client.ErrLate)
			}
		}
		if err != nil && p.length > 0 {
			r.closeNow()
		}
		if n > 0 {
			r.prefetch()
			return n, nil
		}
		if err == nil {
			continue
		}
		var gone *client.ReceiverError
		if failures++; failures == readAttempts || r.ctx.Err() != nil || errors.As(err, &gone) || isLasting(err) {
			return 0, err
		}
		if failures > 1 && !pause.For(r.ctx, 100*time.Millisecond<<failures) {
			return 0, r.ctx.Err()
		}
	}
}

var errWithdrawn = errors.New("its copy was damaged while it was being sent: read it again")

// isLasting reports whether another attempt would fail alike. The client has already waited for lost shards.
func isLasting(err error) bool {
	return errors.Is(err, ErrMismatch) || errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrShardsLost)
}

func (r *Reader) closeNow() {
	if r.now != nil {
		_ = r.now.Close()
		r.now = nil
	}
}

// Close ends the read, also in the middle.
func (r *Reader) Close() {
	r.cancel()
	r.closeNow()
	for len(r.ahead.requests) > 0 {
		if d := r.takeAhead().source; d != nil {
			_ = d.Close()
		}
	}
	r.pieces = nil
}
