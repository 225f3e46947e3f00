package asynctest

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"weed/master/internal/async"
)

// Serial is a clock for simulators. It runs one goroutine at a time, until that goroutine waits or ends. A seed chooses the next
// goroutine, so the same seed gives the same order.
//
// Its goroutines may wait for each other only through Wait, so they must hold no contended mutex while they wait. The race detector
// finds no races between them: that needs Clock.
type Serial struct {
	now    atomic.Int64  // in Unix nanoseconds
	paused chan struct{} // the running goroutine has begun a wait, or has ended

	// Only the running goroutine uses these, or the test while none runs.
	rng            *rand.Rand
	running        bool
	waiting, ready []*turn
}

// A turn is a goroutine that does not run.
type turn struct {
	canceled, signal <-chan struct{}
	until            time.Time
	cause            async.Cause
	resume           chan struct{}
}

// NewSerial returns a clock that shows a fixed time.
func NewSerial(seed uint64) *Serial {
	c := &Serial{paused: make(chan struct{}), rng: rand.New(rand.NewPCG(seed, 1))}
	c.now.Store(NewClock().Now().UnixNano())
	return c
}

// Now implements async.Clock.
func (c *Serial) Now() time.Time { return time.Unix(0, c.now.Load()) }

// Go implements async.Clock. The work begins when the clock settles.
func (c *Serial) Go(work func()) {
	t := &turn{resume: make(chan struct{})}
	c.ready = append(c.ready, t)
	go func() {
		<-t.resume
		defer func() { c.paused <- struct{}{} }()
		work()
	}()
}

// Wait implements async.Clock. Other goroutines may run first, even if the wait is over already.
func (c *Serial) Wait(ctx context.Context, until time.Time, signal <-chan struct{}) async.Cause {
	if !c.running {
		panic("a test must send a request that waits through Do")
	}
	t := &turn{canceled: ctx.Done(), signal: signal, until: until, resume: make(chan struct{})}
	c.waiting = append(c.waiting, t)
	c.paused <- struct{}{}
	<-t.resume
	return t.cause
}

// WithTimeout implements async.Clock. No request times out.
func (c *Serial) WithTimeout(ctx context.Context, _ string, _ time.Duration) (context.Context, context.CancelFunc) {
	return context.WithCancel(ctx)
}

// wake makes a goroutine ready if its wait is over, and reports that. One select would choose among the causes at random.
func (c *Serial) wake(t *turn) bool {
	switch {
	case receives(t.canceled):
		t.cause = async.Canceled
	case !t.until.IsZero() && !t.until.After(c.Now()):
		t.cause = async.TimeUp
	case receives(t.signal):
		t.cause = async.Signaled
	default:
		return false
	}
	c.ready = append(c.ready, t)
	return true
}

func receives(from <-chan struct{}) bool {
	select {
	case <-from:
		return true
	default:
		return false
	}
}

// Settle is Clock.Settle.
func (c *Serial) Settle() {
	if c.running {
		panic("a test waits for the end of a round from within a request")
	}
	defer watchRound().Stop()
	for {
		if c.waiting = slices.DeleteFunc(c.waiting, c.wake); len(c.ready) == 0 {
			return
		}
		i := c.rng.IntN(len(c.ready))
		next := c.ready[i]
		c.ready, c.running = slices.Delete(c.ready, i, i+1), true
		close(next.resume)
		<-c.paused
		c.running = false
	}
}

// step moves the time to the next deadline, but not beyond end, and settles.
func (c *Serial) step(end time.Time) {
	for _, t := range c.waiting {
		if !t.until.IsZero() && t.until.Before(end) {
			end = t.until
		}
	}
	c.now.Store(end.UnixNano())
	c.Settle()
}

// Advance is Clock.Advance.
func (c *Serial) Advance(d time.Duration) {
	c.Settle()
	for end := c.Now().Add(d); c.Now().Before(end); {
		c.step(end)
	}
}

// Do runs a request, and settles. Time passes only while the request waits for it.
func (c *Serial) Do(request func()) {
	done, end := false, c.Now().Add(24*time.Hour)
	c.Go(func() {
		defer func() { done = true }()
		request()
	})
	for c.Settle(); !done; c.step(end) {
		if !c.Now().Before(end) {
			panic("a request has waited for a day")
		}
	}
}
