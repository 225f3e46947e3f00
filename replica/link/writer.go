package link

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"time"

	"weed/internal/security/trust"
)

// A writer puts frames on one connection.
type writer struct {
	conn    net.Conn      // below TLS
	sealer  *trust.Sealer // nil without TLS
	source  Source
	lender  Lender   // the source, if it is one
	pieces  [][]byte // memory for what is borrowed
	count   *counters
	log     *slog.Logger
	timeout time.Duration
	by      time.Time // the deadline that is set
	direct  *direct   // nil if only the peer's goroutine can write

	// Guarded by the peer's mu.
	busy bool     // somebody who sends is writing
	left leftover // of that
}

func newWriter(p *peer, conn net.Conn) *writer {
	cfg := &p.links.cfg
	conn, sealer := trust.Split(conn)
	lender, _ := cfg.Source.(Lender)
	return &writer{
		conn: conn, sealer: sealer, source: cfg.Source, lender: lender, count: &p.count, log: cfg.Logger.With("server", p.to),
		timeout: cfg.StallTimeout, direct: newDirect(conn),
	}
}

// sealBytes is how much is encrypted at a time. With what TLS adds it fits into a buffer of batchBytes.
const sealBytes = batchBytes - 16<<10

// write sends frames by as few system calls as their size allows.
func (w *writer) write(batch []Frame) error {
	out, frames := takeBuffer(batchBytes), 0
	defer func() { out.release() }()
	for i := range batch {
		f := &batch[i]
		if pieces, giveBack := w.borrow(f); giveBack != nil {
			if err := w.writeLent(out, frames, f, pieces, giveBack); err != nil {
				w.count.dropped.Add(uint64(len(batch) - i - 1))
				return err
			}
			frames = 0
			continue
		}
		need := f.bound()
		if len(out.b)+need > cap(out.b) {
			if err := w.flush(out, frames); err != nil {
				w.count.dropped.Add(uint64(len(batch) - i))
				return err
			}
			frames = 0
			if need > cap(out.b) {
				out.release()
				out = takeBuffer(need)
			}
		}
		if w.encode(out, f) {
			frames++
		}
	}
	return w.flush(out, frames)
}

// encode appends a frame to a buffer that has room for it, if it can be put together.
func (w *writer) encode(out *buffer, f *Frame) bool {
	b, err := appendFrame(out.b, f, w.source)
	if err != nil {
		w.count.dropped.Add(1)
		level := slog.LevelError
		if errors.Is(err, errUnread) { // the log was cut, or the volume has gone, since
			level = slog.LevelDebug
		}
		w.log.Log(context.Background(), level, "replication: can't send a message", "err", err)
		return false
	}
	out.b = b
	return true
}

// extend sees to it that a write has time.
func (w *writer) extend() {
	if now := time.Now(); w.by.Sub(now) < w.timeout/2 { // moving a deadline costs more than looking at the clock
		w.by = now.Add(w.timeout)
		_ = w.conn.SetWriteDeadline(w.by) // who can't is closed, which Write tells
	}
}

// finish writes what somebody else has begun to.
func (w *writer) finish(l leftover) error {
	defer l.buf.release()
	return w.counted(l.bytes, l.frames, w.send(l.buf.b[l.from:]))
}

// counted counts frames as sent, or as dropped after an error, which it returns.
func (w *writer) counted(bytes, frames int, err error) error {
	if err != nil {
		w.count.dropped.Add(uint64(frames))
	} else if frames > 0 {
		w.count.frames.Add(uint64(frames))
		w.count.bytes.Add(uint64(bytes))
		w.count.writes.Add(1)
	}
	return err
}

// flush writes a buffer and empties it.
func (w *writer) flush(out *buffer, frames int) (err error) {
	p := out.b
	out.b = out.b[:0]
	if w.sealer == nil {
		return w.counted(len(p), frames, w.send(p))
	}
	sealed := takeBuffer(batchBytes)
	defer sealed.release()
	for at := 0; at < len(p) && err == nil; at += sealBytes {
		if sealed.b, err = w.sealer.Seal(sealed.b[:0], p[at:min(at+sealBytes, len(p))]); err == nil {
			err = w.send(sealed.b)
		}
	}
	return w.counted(len(p), frames, err)
}

// send writes all of p. As long as the other end takes something, it may take its time.
func (w *writer) send(p []byte) error {
	for len(p) > 0 {
		w.extend()
		n, err := w.conn.Write(p)
		p = p[n:]
		if err != nil && (n == 0 || !errors.Is(err, os.ErrDeadlineExceeded)) {
			return err
		}
	}
	return nil
}
