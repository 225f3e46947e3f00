package async

import (
	"context"
	"time"

	"weed/internal/task/pause"
)

// A Clock is the time of the controllers. They start their goroutines through it, and wait through it for anything that may take until a
// later time. So the clock of a test knows when a round has ended: see asynctest. Raft and the lease always run on real time.
type Clock interface {
	Now() time.Time
	// Go runs work in a new goroutine.
	Go(work func())
	// Wait blocks until ctx ends, the time until has come, or it receives from signal. until may be Never, and signal may be nil.
	Wait(ctx context.Context, until time.Time, signal <-chan struct{}) Cause
	// WithTimeout bounds a request to the server at an address, or to several servers if the address is empty. It is for timeouts so
	// short that a busy machine may exceed them.
	WithTimeout(ctx context.Context, address string, d time.Duration) (context.Context, context.CancelFunc)
}

// Never is the time for a wait without a deadline.
var Never time.Time

// A Cause says why a wait has ended.
type Cause int

// The causes.
const (
	Canceled Cause = iota
	TimeUp
	Signaled
)

// RealTime is the Clock of a master outside tests.
type RealTime struct{}

// Now implements Clock.
func (RealTime) Now() time.Time { return time.Now() }

// Go implements Clock.
func (RealTime) Go(work func()) { go work() }

// Wait implements Clock.
func (RealTime) Wait(ctx context.Context, until time.Time, signal <-chan struct{}) Cause {
	var up <-chan time.Time
	if !until.IsZero() {
		timer := time.NewTimer(time.Until(until))
		defer timer.Stop()
		up = timer.C
	}
	select {
	case <-ctx.Done():
		return Canceled
	case <-up:
		return TimeUp
	case <-signal:
		return Signaled
	}
}

// WithTimeout implements Clock. A pause of this master does not use up the time of the server.
func (RealTime) WithTimeout(ctx context.Context, _ string, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := pause.WithTimeout(ctx, d)
	return timeout{ctx}, cancel
}

// timeout ends with the error of an ordinary timeout, by which callers tell a late server from the end of the term.
type timeout struct{ context.Context }

func (t timeout) Err() error {
	err := t.Context.Err()
	if err != nil && pause.TimedOut(t.Context) {
		return context.DeadlineExceeded
	}
	return err
}

// A Ticker paces the rounds of one goroutine. Like time.Ticker, it keeps its phase, and turns all missed ticks into one tick.
type Ticker struct {
	clock Clock
	every time.Duration
	next  time.Time
}

// NewTicker returns a ticker whose first tick comes after one interval. The interval is at least a millisecond.
func NewTicker(clock Clock, every time.Duration) *Ticker {
	every = max(every, time.Millisecond)
	return &Ticker{clock: clock, every: every, next: clock.Now().Add(every)}
}

// Next waits for the next tick. It returns false if ctx ends first.
func (t *Ticker) Next(ctx context.Context) bool { return t.NextOr(ctx, nil) == TimeUp }

// NextOr waits for the next tick, a signal, or the end of ctx. A signal does not delay the next tick.
func (t *Ticker) NextOr(ctx context.Context, signal <-chan struct{}) Cause {
	cause := t.clock.Wait(ctx, t.next, signal)
	if cause == TimeUp {
		missed := t.clock.Now().Sub(t.next).Truncate(t.every)
		t.next = t.next.Add(missed + t.every)
	}
	return cause
}
