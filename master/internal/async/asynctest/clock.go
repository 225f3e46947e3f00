// Package asynctest is the clock of a master's tests. It fires the ticks of the controllers, and waits until their rounds have ended.
//
// testing/synctest can't do that for a master: its time stands still while any goroutine reads a socket, and Raft and HTTP always do.
// This clock watches only the goroutines that were started through it. Such a goroutine is busy unless it is in Wait, so a round includes
// its proposals and its requests to volume servers.
//
// The clock counts goroutines, and does not identify them. So the handler of a request may wait in the place of the goroutine that has
// sent the request. A test must therefore send requests through Do or Go.
package asynctest

import (
	"context"
	"runtime/debug"
	"sync"
	"time"

	"weed/master/internal/async"
)

// HangTimeout is the real time after which a test gives up on something that should take a moment.
const HangTimeout = 2 * time.Minute

// A Clock is an async.Clock that moves only when the test moves it. Several masters may share it.
type Clock struct {
	silent sync.Map // addresses: see Silence

	mu       sync.Mutex
	idle     sync.Cond // signaled when no goroutine is busy
	now      time.Time
	busy     int
	events   int  // how often a goroutine has ended, or has begun a wait
	requests int  // calls of Do in progress
	driven   bool // a caller moves the time, or waits for rounds to end
	waiters  map[*waiter]struct{}
}

// A waiter is a goroutine that is blocked in Wait.
type waiter struct {
	until time.Time
	check chan struct{} // closed to make the goroutine check whether its wait has ended
}

// NewClock returns a clock that shows a fixed time.
func NewClock() *Clock {
	c := &Clock{now: time.Unix(1_700_000_000, 0), waiters: map[*waiter]struct{}{}}
	c.idle.L = &c.mu
	return c
}

// Now implements async.Clock.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// Go implements async.Clock.
func (c *Clock) Go(work func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.busy++
	go func() {
		defer c.end(0)
		work()
	}()
}

// end notes the end of a goroutine, which has run so many requests of Do.
func (c *Clock) end(requests int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests -= requests
	c.events++
	c.rest()
}

// rest notes that a goroutine is no longer busy. It needs c.mu.
func (c *Clock) rest() {
	if c.busy--; c.busy <= 0 {
		c.idle.Broadcast()
	}
}

// wake makes a waiter busy, unless it is busy already. It needs c.mu.
func (c *Clock) wake(w *waiter) {
	if _, waits := c.waiters[w]; waits {
		delete(c.waiters, w)
		c.busy++
		close(w.check)
	}
}

// Wait implements async.Clock.
func (c *Clock) Wait(ctx context.Context, until time.Time, signal <-chan struct{}) async.Cause {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.events++
	for ctx.Err() == nil {
		if !until.IsZero() && !until.After(c.now) {
			return async.TimeUp
		}
		if c.receive(ctx, until, signal) {
			return async.Signaled
		}
	}
	return async.Canceled
}

// receive reports whether a signal came before ctx ended or the caller was woken. It needs c.mu, and releases it while it blocks.
func (c *Clock) receive(ctx context.Context, until time.Time, signal <-chan struct{}) (signaled bool) {
	select {
	case <-signal: // a goroutine with a pending signal must never look idle
		return true
	default:
	}
	w := &waiter{until, make(chan struct{})}
	c.waiters[w] = struct{}{}
	c.rest()
	c.mu.Unlock()
	select {
	case <-signal:
		signaled = true
	case <-ctx.Done():
	case <-w.check:
	}
	c.mu.Lock()
	c.wake(w)
	return signaled
}

// WithTimeout implements async.Clock. The test decides which requests time out, and the load of the machine does not.
func (c *Clock) WithTimeout(ctx context.Context, address string, _ time.Duration) (context.Context, context.CancelFunc) {
	if _, silent := c.silent.Load(address); silent {
		return context.WithTimeout(ctx, 10*time.Millisecond)
	}
	return context.WithCancel(ctx)
}

// Silence declares that the server at an address will not respond until end is called. Only requests to such a server time out.
func (c *Clock) Silence(address string) (end func()) {
	c.silent.Store(address, true)
	return func() { c.silent.Delete(address) }
}

// watchRound ends the process unless the timer is stopped in time.
func watchRound() *time.Timer {
	return time.AfterFunc(HangTimeout, func() {
		debug.SetTraceback("all")
		panic("a round does not end: a goroutine is blocked outside the clock, or controllers trigger each other forever")
	})
}

// settle returns when all goroutines wait for a later time, or for a signal that nobody has sent. It needs c.mu.
func (c *Clock) settle() {
	defer watchRound().Stop()
	// A waiter may have got its signal, and not have run yet. So all waiters check, until a whole pass has changed nothing.
	for seen := -1; seen != c.events; {
		seen = c.events
		for w := range c.waiters {
			c.wake(w)
		}
		for c.busy > 0 {
			c.idle.Wait()
		}
	}
}

// step moves the time to the next deadline, but not beyond end. It returns false if the time has reached end already. It needs c.mu.
func (c *Clock) step(end time.Time) bool {
	if !c.now.Before(end) {
		return false
	}
	for w := range c.waiters {
		if w.until.After(c.now) && w.until.Before(end) {
			end = w.until
		}
	}
	c.now = end
	return true
}

// drive makes the caller the driver of the clock until it calls end. Both need c.mu.
func (c *Clock) drive() (end func()) {
	if c.driven {
		panic("a test waits for the end of a round from within a request, or from two goroutines")
	}
	c.driven = true
	return func() { c.driven = false }
}

// Settle waits until the rounds and jobs that are due have ended, and also those that they trigger. No time passes.
func (c *Clock) Settle() { c.Advance(0) }

// Advance lets time pass. It stops at each tick and deadline on the way, and settles.
func (c *Clock) Advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.drive()()
	c.settle()
	for end := c.now.Add(d); c.step(end); {
		c.settle()
	}
}

// Jump moves the time at once, as a pause of the process does. The goroutines notice that when the clock settles next.
func (c *Clock) Jump(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}

// Do runs a request, and settles. Time passes only while the request waits for it.
//
// If another caller drives the clock, Do only runs the request. It may be part of the round that the other caller waits for, as when a
// volume server sends a heartbeat before it responds to a command.
func (c *Clock) Do(request func()) {
	run := func() {
		defer c.end(1)
		request()
	}
	c.mu.Lock()
	c.busy++
	c.requests++
	if c.driven {
		c.mu.Unlock()
		run()
		return
	}
	defer c.mu.Unlock()
	defer c.drive()()
	go run()
	end := c.now.Add(24 * time.Hour)
	for c.settle(); c.requests > 0; c.settle() {
		if !c.step(end) {
			panic("a request has waited for a day")
		}
	}
}

// Hold runs steps of a test in the middle of a round, and settles afterwards. It is for a round that can't end, because the test holds up a
// response. The steps must release that response, and must not call Advance or Settle.
func (c *Clock) Hold(steps func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.drive()()
	func() {
		c.mu.Unlock()
		defer c.mu.Lock()
		steps()
	}()
	c.settle()
}
