package forward

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"weed/internal/meta/format"
	"weed/internal/task/pause"
)

// A frame is the length of its payload (4 bytes), its version and its kind (4 bits each), an operation (1), the number of the call (4), and the payload.
// A status has its sender's abilities in place of the operation and the number.
const (
	frameCall = iota
	frameReply
	frameStatus

	headerBytes     = 10
	maxPayloadBytes = 1 << 30
)

const (
	// statusEvery is a multiple of the interval of Raft's heartbeats, so a status costs a member no wake-up of its own.
	statusEvery = 400 * time.Millisecond
	// silence is longer than an election's timeout, so a busy leader loses its office before it loses its connections.
	silence = 2 * time.Second
	// Silence is counted in steps. A pause of this process then counts as one step, and is not blamed on the other end.
	silenceStep = silence / 4
	// writeTime is how long a write may wait for an end that sends its status but reads nothing.
	writeTime   = 30 * time.Second
	bufferBytes = 64 << 10

	// A link serves calls of servingBytes at once. A call counts as at least callBytes.
	servingBytes, callBytes = 32 << 20, 32 << 10
)

var (
	errNotSent = errors.New("the connection had ended")
	errBroken  = errors.New("the connection has ended before the reply")
)

type frame struct {
	version  version
	kind, op byte
	id       uint32
	payload  []byte
}

func parseHeader(h *[headerBytes]byte) (f frame, length uint32) {
	return frame{version: version(h[4] >> 4), kind: h[4] & 0xf, op: h[5], id: binary.BigEndian.Uint32(h[6:])}, binary.BigEndian.Uint32(h[:])
}

// abilities are the latest version of the protocol and the latest format of a store that an end knows.
type abilities struct {
	version version
	format  format.Number
}

func (f *frame) abilities() abilities {
	return abilities{version(f.op), max(format.Number(f.id), format.First)}
}

// end is what uses a link.
type end struct {
	serve func(ctx context.Context, v version, op byte, args []byte) (reply []byte)
	// status returns the own status, and a channel that is closed when it should be sent again early.
	status func(version) (payload []byte, changed <-chan struct{})
	hear   func(v version, status []byte) error
	// bears reports whether the link goes on after so much silence.
	bears func(silent time.Duration) bool
}

// link is a connection on which each end may call the other.
type link struct {
	end
	conn    net.Conn
	life    context.Context
	stop    context.CancelCauseFunc
	out     chan frame
	work    chan frame // to an idle worker
	serving *semaphore.Weighted
	group   sync.WaitGroup
	theirs  atomic.Pointer[abilities] // nil until the first status
	met     chan struct{}             // gets one token, when theirs is first set
	changes atomic.Int32              // calls in flight that can't be repeated

	mu      sync.Mutex
	lastID  uint32
	pending map[uint32]chan []byte
}

func newLink(ctx context.Context, conn net.Conn, e end) *link {
	l := &link{end: e, conn: conn, out: make(chan frame, 64), work: make(chan frame), serving: semaphore.NewWeighted(servingBytes),
		pending: map[uint32]chan []byte{}, met: make(chan struct{}, 1)}
	l.life, l.stop = context.WithCancelCause(ctx)
	return l
}

// run returns why the link has ended, after its calls have ended.
func (l *link) run() error {
	l.group.Go(func() { l.stop(l.read()) })
	l.group.Go(func() { l.stop(l.write()) })
	l.group.Go(l.sendStatus)
	<-l.life.Done()
	_ = l.conn.Close()
	l.group.Wait()
	return context.Cause(l.life)
}

// version returns the highest version that both ends are known to speak.
func (l *link) version() version {
	if theirs := l.theirs.Load(); theirs != nil {
		return min(theirs.version, latestVersion)
	}
	return positional
}

// call returns the reply of the other end. Errors: errNotSent, errBroken, that of ctx.
func (l *link) call(ctx context.Context, v version, op byte, args []byte) ([]byte, error) {
	reply := make(chan []byte, 1)
	l.mu.Lock()
	l.lastID++
	id := l.lastID
	l.pending[id] = reply
	l.mu.Unlock()
	err := l.send(ctx, frame{version: v, kind: frameCall, op: op, id: id, payload: args})
	if err == nil {
		select {
		case payload := <-reply:
			return payload, nil
		case <-ctx.Done():
			err = ctx.Err()
		case <-l.life.Done():
			err = fmt.Errorf("%w: %s", errBroken, context.Cause(l.life).Error())
		}
	}
	l.take(id)
	select {
	case payload := <-reply: // it came just before the end
		return payload, nil
	default:
		return nil, err
	}
}

func (l *link) take(id uint32) chan []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	reply := l.pending[id]
	delete(l.pending, id)
	return reply
}

func (l *link) send(ctx context.Context, f frame) error {
	if l.life.Err() != nil {
		return errNotSent
	}
	select {
	case l.out <- f:
		return nil
	default:
	}
	select {
	case l.out <- f:
		return nil
	case <-l.life.Done():
		return errNotSent
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l *link) sendStatus() {
	for {
		v := l.version()
		payload, changed := l.status(v)
		if l.send(l.life, frame{version: v, kind: frameStatus, op: byte(latestVersion), id: uint32(format.Known), payload: payload}) != nil {
			return
		}
		select {
		case <-pause.Tick(statusEvery):
		case <-changed:
		case <-l.met:
		case <-l.life.Done():
		}
	}
}

func (l *link) write() error {
	w := bufio.NewWriterSize(watchedConn{l.conn}, bufferBytes)
	for {
		select {
		case <-l.life.Done():
			return nil
		case f := <-l.out:
			header := append(binary.BigEndian.AppendUint32(w.AvailableBuffer(), uint32(len(f.payload))), byte(f.version)<<4|f.kind, f.op)
			_, _ = w.Write(binary.BigEndian.AppendUint32(header, f.id)) // Flush returns the first error
			_, _ = w.Write(f.payload)
		}
		if len(l.out) == 0 {
			runtime.Gosched() // the other callers of the same commit are about to send
		}
		if len(l.out) > 0 {
			continue
		}
		if err := w.Flush(); err != nil {
			return err
		}
	}
}

func (l *link) read() error {
	r := bufio.NewReaderSize(silenceReader{l}, bufferBytes)
	var header [headerBytes]byte
	for {
		if _, err := io.ReadFull(r, header[:]); err != nil {
			return err
		}
		f, length := parseHeader(&header)
		if length > maxPayloadBytes || f.kind > frameStatus || f.version > latestVersion {
			return fmt.Errorf("a frame of kind %d and %d bytes is not part of the protocol", header[4], length)
		}
		if f.kind == frameCall {
			if err := l.serving.Acquire(l.life, weight(int(length))); err != nil {
				return err
			}
		}
		f.payload = make([]byte, length)
		if _, err := io.ReadFull(r, f.payload); err != nil {
			return err
		}
		if err := l.dispatch(f); err != nil {
			return err
		}
	}
}

func weight(payloadBytes int) int64 { return int64(min(max(payloadBytes, callBytes), servingBytes)) }

func (l *link) dispatch(f frame) error {
	switch f.kind {
	case frameStatus:
		theirs := f.abilities()
		if l.theirs.Swap(&theirs) == nil {
			l.met <- struct{}{}
		}
		if f.version < l.version() {
			return nil // it lacks the newer fields, such as the store. The other end sends those when it has heard this end
		}
		return l.hear(f.version, f.payload)
	case frameReply:
		if reply := l.take(f.id); reply != nil {
			reply <- f.payload
		}
		return nil
	}
	select {
	case l.work <- f:
	default:
		l.group.Go(func() { l.worker(f) })
	}
	return nil
}

// worker serves calls until the link ends. A new goroutine for each call would have to grow its stack each time.
func (l *link) worker(f frame) {
	for {
		_ = l.send(l.life, frame{version: f.version, kind: frameReply, id: f.id, payload: l.serve(l.life, f.version, f.op, f.payload)}) // fails only after the end
		l.serving.Release(weight(len(f.payload)))
		select {
		case f = <-l.work:
		case <-l.life.Done():
			return
		}
	}
}

// silenceReader reads a link's connection for as long as its end bears the silence.
type silenceReader struct{ *link }

func (r silenceReader) Read(p []byte) (int, error) {
	for silent := silenceStep; ; silent += silenceStep {
		_ = r.conn.SetReadDeadline(time.Now().Add(silenceStep)) // a closed connection fails below
		n, err := r.conn.Read(p)
		switch {
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return n, err
		case n > 0:
			return n, nil
		case !r.bears(silent):
			return 0, err
		}
	}
}

// watchedConn gives each read and write its own deadline.
type watchedConn struct{ net.Conn }

func (c watchedConn) Read(p []byte) (int, error) {
	_ = c.SetReadDeadline(time.Now().Add(silence)) // a closed connection fails below
	return c.Conn.Read(p)
}

func (c watchedConn) Write(p []byte) (int, error) {
	_ = c.SetWriteDeadline(time.Now().Add(writeTime))
	return c.Conn.Write(p)
}
