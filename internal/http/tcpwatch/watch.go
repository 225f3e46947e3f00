// Package tcpwatch lets clients read as slowly as they like, and lets go of those that are gone.
//
// A write to a client has no deadline here: a player that is paused, or a proxy that has filled its buffers, takes
// nothing for hours and wants the rest all the same. What counts is whether the client's system still answers. It
// acknowledges what it gets and, while its window is closed, the probes of that. A Watch looks at writes that have been
// under way for a while, and breaks them off in these cases only:
//
//   - The client is gone: several packets in a row and the whole idle time have passed without an answer.
//   - It has taken nothing for the idle time, and its place is needed: see Watch.Crowded and Conn.Hurry.
//   - It is slow, and another request is waiting for the memory of its response: see Conn.CutIfSlow.
//
// A paused reader costs its connection, the goroutine that writes, and the kernel's send queue. While the window is
// closed the kernel probes less and less often, every two minutes at last, so a client that disappears in a long pause
// is noticed after up to eight minutes.
package tcpwatch

import (
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// looksPerIdle is how often writes are looked at in an idle time.
const looksPerIdle = 4

// State is what the kernel knows of the other end of a connection.
type State struct {
	Pending    bool          // bytes that were written wait for their acknowledgement
	Acked      uint64        // bytes that were acknowledged so far
	Unanswered int           // packets, sent again or probes, since the last answer
	SinceAck   time.Duration // since that answer
}

// lostPackets without an answer in a row are no accident. One that is just on its way may be among them.
const lostPackets = 4

// gone reports whether the other end has not answered for idle although it was asked.
func (s *State) gone(idle time.Duration) bool {
	return s.Unanswered >= lostPackets && s.SinceAck >= idle
}

// Watch looks after the connections of one server.
type Watch struct {
	idle time.Duration
	now  func() time.Time
	read func(syscall.RawConn) (State, bool)

	looks   atomic.Int64 // their number is the clock of writes, which costs them nothing
	crowded atomic.Int64 // the look up to which places are needed
	done    chan struct{}
	once    sync.Once

	mu    sync.Mutex
	conns map[*Conn]struct{}
}

// New returns a watch with the idle time of a server's clients. Run makes it work.
func New(idle time.Duration) *Watch {
	w := &Watch{idle: idle, now: time.Now, read: readState, done: make(chan struct{}), conns: make(map[*Conn]struct{})}
	w.looks.Store(1)
	return w
}

// Run looks at the connections until Stop.
func (w *Watch) Run() {
	t := time.NewTicker(max(w.idle/looksPerIdle, time.Millisecond))
	defer t.Stop()
	for {
		select {
		case <-w.done:
			return
		case <-t.C:
			w.look()
		}
	}
}

// Stop ends Run. From then on Close waits for nobody.
func (w *Watch) Stop() { w.once.Do(func() { close(w.done) }) }

// Crowded says that a client was refused for want of connections or files. The next looks take the places of readers
// that have taken nothing for the idle time.
func (w *Watch) Crowded() { w.crowded.Store(w.looks.Load() + 4*looksPerIdle) }

// look judges the writes that were under way at the last look already.
func (w *Watch) look() {
	n := w.looks.Add(1)
	crowded := n <= w.crowded.Load()
	var slow []*Conn
	w.mu.Lock()
	for c := range w.conns {
		if began := c.began.Load(); began != 0 && began < n-1 {
			slow = append(slow, c)
		}
	}
	w.mu.Unlock()
	for _, c := range slow {
		if c.judge(crowded || c.hurry.Load()) {
			c.cut()
		}
	}
}

// A Conn is a connection whose writes are watched.
type Conn struct {
	tcp   *net.TCPConn
	raw   syscall.RawConn
	watch *Watch

	began atomic.Int64 // the look before the write that is under way, 0 = there is none
	hurry atomic.Bool
	isCut atomic.Bool

	// Of the goroutine that looks.
	write int64     // began of the write that the rest is about
	acked uint64    // at the last look
	quiet time.Time // since when that is so
}

// Add makes the watch look after a connection, of which raw is the SyscallConn, until Close or Leave.
func (w *Watch) Add(tcp *net.TCPConn, raw syscall.RawConn) *Conn {
	c := &Conn{tcp: tcp, raw: raw, watch: w}
	w.mu.Lock()
	w.conns[c] = struct{}{}
	isCrowd := len(w.conns) > unlimitedConns
	w.mu.Unlock()
	if isCrowd {
		limitUnsent(raw, unsentBytes)
	}
	return c
}

// The kernel queues some MiB for a paused reader, and its memory for TCP is shared by the whole machine. Some hundred readers use that up,
// and all connections then crawl. So all but the first connections queue only unsentBytes beyond what is in flight. That does not limit
// their rate, but takes more system calls.
const unlimitedConns, unsentBytes = 32, 128 << 10

// Begin says that a write begins. It must have no deadline.
func (c *Conn) Begin() { c.began.Store(c.watch.looks.Load()) }

// End says that it has ended.
func (c *Conn) End() { c.began.Store(0) }

// Hurry says whether what is being written holds something that others wait for, such as a share of limited memory. Then
// the client has to take some of it in every idle time.
func (c *Conn) Hurry(on bool) { c.hurry.Store(on) }

// judge reports whether the write that is under way is to be broken off. needed says that others wait for its place.
func (c *Conn) judge(needed bool) bool {
	s, ok := c.watch.read(c.raw)
	now := c.watch.now()
	if began := c.began.Load(); began != c.write || s.Acked != c.acked {
		c.write, c.acked, c.quiet = began, s.Acked, now
	}
	return ok && s.gone(c.watch.idle) || needed && now.Sub(c.quiet) >= c.watch.idle
}

// A client is slow if it takes less than slowBytes in slowTime.
const slowBytes, slowTime = 64 << 10, 500 * time.Millisecond

// CutIfSlow returns a function that breaks off the write in flight if the client has been slow since an earlier call. Calls must not overlap.
func (c *Conn) CutIfSlow() func() {
	var since time.Time
	var acked uint64
	return func() {
		s, _ := c.watch.read(c.raw) // without the kernel's figures, a write that is always in flight counts as slow
		switch now := c.watch.now(); {
		case c.began.Load() == 0: // the client is waiting for the server
			since = time.Time{}
		case since.IsZero() || s.Acked-acked >= slowBytes:
			since, acked = now, s.Acked
		case now.Sub(since) >= slowTime:
			c.cut()
		}
	}
}

// cut makes the write that is under way fail with os.ErrDeadlineExceeded. What waits in the kernel is dropped with the
// connection.
func (c *Conn) cut() {
	c.isCut.Store(true)
	_ = c.tcp.SetLinger(0)
	_ = c.tcp.SetWriteDeadline(time.Unix(1, 0))
}

// Close closes the connection when the client has everything that was written, or is gone. The kernel alone would wait
// for a closed window for some minutes only, and then drop the end of the answer.
func (c *Conn) Close() error {
	if s, ok := c.watch.read(c.raw); ok && s.Pending && !c.isCut.Load() && c.tcp.CloseWrite() == nil {
		c.flush()
	}
	c.Leave()
	return c.tcp.Close()
}

// Leave ends the watch over a connection that goes on without it.
func (c *Conn) Leave() {
	c.watch.mu.Lock()
	delete(c.watch.conns, c)
	c.watch.mu.Unlock()
}

// firstWait is a usual time for the last acknowledgement.
const firstWait = 5 * time.Millisecond

// flush waits until all that was written has been acknowledged.
func (c *Conn) flush() {
	c.Begin()
	defer c.End()
	t := time.NewTimer(firstWait)
	defer t.Stop()
	for wait := firstWait; ; t.Reset(wait) {
		select {
		case <-c.watch.done:
			return
		case <-t.C:
		}
		if s, ok := c.watch.read(c.raw); !ok || !s.Pending || c.isCut.Load() {
			return
		}
		wait = min(2*wait, max(c.watch.idle/looksPerIdle, firstWait))
	}
}
