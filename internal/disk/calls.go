package disk

import (
	"context"
	"fmt"
	"sync/atomic"
)

// Kind is the kind of a call. Each kind is timed separately, because the page cache serves reads and takes writes while the disk hangs.
type Kind uint8

// The kinds.
const (
	Read  Kind = iota // an error does not change the state: one bad sector is not a bad disk
	Write             // a change that may stay in memory
	Sync              // a call that returns when the disk has the data, such as a commit
	kinds
)

// maxCalls bounds the calls of one kind that Do and Try have in flight. Each call that is stuck holds a thread.
const maxCalls = 256

// lane counts the calls of one kind.
type lane struct {
	// count has the calls in flight in its low half, and the calls that have returned in its high half. So a call costs two atomic additions.
	count atomic.Uint64
	hung  atomic.Bool
	// waiting counts the callers that maxCalls holds back. A call that returns wakes one of them.
	waiting atomic.Int32
	vacancy chan struct{}
	_       [40]byte // a cache line for each lane
}

const (
	oneReturned = 1<<32 - 1
	oneLess     = ^uint64(0)
)

// Begin notes the start of a call, and never refuses it. End must follow. Use it for a call that must not fail, and whose callers are few.
func (w *Watch) Begin(k Kind) { w.lanes[k].count.Add(1) }

// Enter is Begin with a bound. It waits while too many calls are in flight. It fails with ErrHung if calls of this kind hang.
// End must follow unless it fails.
func (w *Watch) Enter(k Kind) error {
	l := &w.lanes[k]
	for !l.hung.Load() {
		if uint32(l.count.Add(1)) <= maxCalls {
			return nil
		}
		l.count.Add(oneLess)
		changed := w.Changed()
		l.waiting.Add(1)
		if uint32(l.count.Load()) >= maxCalls && !l.hung.Load() {
			select {
			case <-l.vacancy:
			case <-changed:
			}
		}
		l.waiting.Add(-1)
	}
	return ErrHung
}

// End notes that a call has returned with err.
func (w *Watch) End(k Kind, err error) {
	w.lanes[k].leave(oneReturned)
	if w.lanes[k].hung.Load() { // not at the next tick, or the caller that has waited for a slow sector could not go on
		w.lanes[k].hung.Store(false)
	}
	switch {
	case err == nil:
		if k == Sync {
			w.synced.Store(true)
		}
	case k != Read:
		w.noteError(StateOf(err), err)
	case StateOf(err) != OK: // the next probe finds out whether the whole disk has failed
		w.trusted.Store(false)
	}
}

// leave takes a call out of the count, and wakes a caller that waits for a vacancy.
func (l *lane) leave(change uint64) {
	l.count.Add(change)
	if l.waiting.Load() > 0 {
		select {
		case l.vacancy <- struct{}{}:
		default:
		}
	}
}

// Busy reports whether any call is in flight.
func (w *Watch) Busy() bool {
	for k := range w.lanes {
		if uint32(w.lanes[k].count.Load()) > 0 {
			return true
		}
	}
	return false
}

// Do runs call between Enter and End, in the caller's goroutine.
func (w *Watch) Do(k Kind, call func() error) (err error) {
	if err := w.Enter(k); err != nil {
		return err
	}
	defer func() { w.End(k, err) }()
	return call()
}

// Try is Do for a caller that must not get stuck. The call runs in another goroutine. Try returns ErrAbandoned when the disk hangs or
// ctx ends. The call may then still be running, so it must not share unguarded memory with the caller.
func (w *Watch) Try(ctx context.Context, k Kind, call func() error) error {
	done := make(chan error, 1)
	if w.lanes[k].hung.Load() {
		return ErrHung
	}
	go func() { done <- w.Do(k, call) }()
	for {
		changed := w.Changed()
		if w.lanes[k].hung.Load() {
			return ErrAbandoned
		}
		select {
		case err := <-done:
			return err
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ErrAbandoned, context.Cause(ctx))
		case <-changed:
		}
	}
}
