package client

import (
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// The kernel lets the receive window of a connection grow to many MiB, and fills it when the reader pauses. Many paused downloads would
// use up the machine's memory for TCP. So only wideDownloads open downloads from each server get such a wide window, and the connections
// beyond them get a narrow, fixed one.
//
// A narrow window is enough within a data center, but allows only a few MB/s at a round-trip time of 40 ms. So if the server is distant,
// a new request takes the wide window of a stalled download. That download is suspended: its connection is closed, which frees its
// memory, and it requests its remaining bytes when its reader continues.
const (
	wideDownloads     = 32
	narrowWindowBytes = 128 << 10
	// distantRTT is the round-trip time at which a narrow window still allows 250 MB/s.
	distantRTT = 500 * time.Microsecond
	// A download is stalled if its reader has taken less than progressBytes for stallTime.
	progressBytes, stallTime = 1 << 20, time.Second
)

// windows tracks the open downloads from one server that have a wide window.
type windows struct {
	isNear atomic.Bool // a connection has had a round-trip time below distantRTT

	mu   sync.Mutex
	wide map[*conn]*readState // the value is nil if the download can't be suspended
}

// readState is the part of a resumable download that other goroutines use.
type readState struct {
	suspended atomic.Bool

	mu    sync.Mutex
	at    time.Time // when the reader last completed progressBytes
	bytes int64     // taken since then
}

func (p *readState) add(n int64, now func() time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bytes += n; p.bytes >= progressBytes {
		p.at, p.bytes = now(), 0
	}
}

func (p *readState) last() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.at
}

// add counts a download until remove is called.
func (w *windows) add(cn *conn, p *readState) {
	if cn.isNarrow {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.wide == nil {
		w.wide = map[*conn]*readState{}
	}
	w.wide[cn] = p
}

// remove ends a download. It reports whether the connection has been closed by a suspension.
func (w *windows) remove(cn *conn) (suspended bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, counted := w.wide[cn]
	delete(w.wide, cn)
	return !counted && !cn.isNarrow
}

// hasRoom reports whether another download may have a wide window.
func (w *windows) hasRoom() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.wide) < wideDownloads
}

// makeRoom suspends stalled downloads from a distant server until another download may have a wide window.
func (w *windows) makeRoom(now func() time.Time) {
	for !w.isNear.Load() {
		cn := w.takeStalled(now)
		if cn == nil {
			return
		}
		_ = transportOf(cn.nc).Close() // without a TLS alert, which could block
	}
}

// takeStalled marks the download that has been stalled longest as suspended. It returns nil if there is room, or none is stalled.
func (w *windows) takeStalled(now func() time.Time) (stalled *conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.wide) < wideDownloads {
		return nil
	}
	oldest := now().Add(-stallTime)
	for cn, p := range w.wide {
		if p != nil && p.last().Before(oldest) {
			stalled, oldest = cn, p.last()
		}
	}
	if stalled != nil {
		w.wide[stalled].suspended.Store(true)
		delete(w.wide, stalled)
	}
	return stalled
}

// narrow gives a connection a fixed window. The kernel never widens it again.
func (cn *conn) narrow() {
	if tcp, ok := transportOf(cn.nc).(*net.TCPConn); ok {
		cn.isNarrow = tcp.SetReadBuffer(narrowWindowBytes) == nil
	}
}

// transportOf returns the connection below TLS.
func transportOf(nc net.Conn) net.Conn {
	if secured, ok := nc.(*tls.Conn); ok {
		return secured.NetConn()
	}
	return nc
}
