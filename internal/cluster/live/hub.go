package live

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxListeners = 8
	queueRecords = 512      // of each listener
	batchBytes   = 32 << 10 // of lines that are sent together
)

// ErrBusy refuses one more listener.
var ErrBusy = errors.New("this server has 8 traces running already: end one of them")

// A Hub hands the records of one server to its listeners. The zero Hub is ready for use.
type Hub struct {
	listeners atomic.Pointer[[]*Listener] // nil while there is none; a stored slice is never changed

	mu     sync.Mutex // orders the changes of listeners
	closed bool
}

// Listening reports whether requests need a Span.
func (h *Hub) Listening() bool { return h.listeners.Load() != nil }

func (h *Hub) all() []*Listener {
	if all := h.listeners.Load(); all != nil {
		return *all
	}
	return nil
}

// Publish ends a span, and queues its record for each listener that wants it. It never waits.
func (h *Hub) Publish(s *Span) {
	r, bounded := s.end(), false
	for _, l := range h.all() {
		if !l.filter.selects(r) {
			continue
		}
		if len(l.queue) == cap(l.queue) { // spares the copies
			l.dropped.Add(1)
			continue
		}
		if !bounded {
			r.bound()
			bounded = true
		}
		select {
		case l.queue <- r:
		default:
			l.dropped.Add(1)
		}
	}
}

// Listen adds a listener, which the caller closes. allowed is asked at each heartbeat, so that a trace ends with its user's rights.
func (h *Hub) Listen(f Filter, allowed func() bool) (*Listener, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.closed:
		return nil, errors.New("the server is shutting down")
	case len(h.all()) >= maxListeners:
		return nil, ErrBusy
	}
	l := &Listener{hub: h, filter: f, allowed: allowed, queue: make(chan *Record, queueRecords), ended: make(chan struct{}), beat: time.NewTicker(Heartbeat)}
	l.add(nil) // the response's headers leave with the first line
	all := append(slices.Clone(h.all()), l)
	h.listeners.Store(&all)
	return l, nil
}

// Close ends all traces, and refuses new ones.
func (h *Hub) Close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
	for _, l := range h.all() {
		close(l.ended)
	}
	h.listeners.Store(nil)
}

// A Listener is the body of a response to Path.
type Listener struct {
	hub     *Hub
	filter  Filter
	allowed func() bool
	queue   chan *Record
	dropped atomic.Uint64
	ended   chan struct{}
	beat    *time.Ticker
	text    bytes.Buffer // to be read next
}

// Read implements io.Reader. It waits for a Heartbeat at most.
func (l *Listener) Read(p []byte) (int, error) {
	if l.text.Len() == 0 {
		select {
		case r := <-l.queue:
			l.add(r)
		case <-l.beat.C:
			if !l.allowed() {
				return 0, io.EOF
			}
			l.add(nil)
		case <-l.ended:
			if len(l.queue) == 0 {
				return 0, io.EOF
			}
		}
		for len(l.queue) > 0 && l.text.Len() < batchBytes {
			l.add(<-l.queue)
		}
	}
	return l.text.Read(p)
}

func (l *Listener) add(r *Record) {
	_ = json.NewEncoder(&l.text).Encode(Line{Record: r, Dropped: l.dropped.Swap(0)}) // texts and finite numbers always encode
}

// Close removes the listener from its hub.
func (l *Listener) Close() error {
	l.beat.Stop()
	h := l.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	if rest := slices.DeleteFunc(slices.Clone(h.all()), func(other *Listener) bool { return other == l }); len(rest) > 0 {
		h.listeners.Store(&rest)
	} else {
		h.listeners.Store(nil)
	}
	return nil
}
