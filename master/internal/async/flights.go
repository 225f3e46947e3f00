package async

import (
	"context"
	"sync"
	"time"
)

// Flights lets concurrent callers with the same key share one piece of work. Unlike singleflight, it runs the work in Jobs, so that the
// owner can wait for the work when it closes. Jobs must be set before use.
type Flights[K comparable] struct {
	Jobs *Jobs

	mu   sync.Mutex
	open map[K]*Flight
}

// Flight is work in progress.
type Flight struct {
	clock Clock
	done  chan struct{}
	err   error // set before done is closed
}

// Start returns the work for a key, and begins that work unless it is in progress. After Jobs is closed, the work
// fails with context.Canceled.
func (f *Flights[K]) Start(key K, work func() error) *Flight {
	f.mu.Lock()
	defer f.mu.Unlock()
	if fl := f.open[key]; fl != nil {
		return fl
	}
	if f.open == nil {
		f.open = map[K]*Flight{}
	}
	fl := &Flight{clock: f.Jobs.Clock, done: make(chan struct{})}
	f.open[key] = fl
	started := f.Jobs.Start(func() {
		fl.err = work()
		f.mu.Lock()
		delete(f.open, key)
		f.mu.Unlock()
		close(fl.done)
	})
	if !started {
		delete(f.open, key)
		fl.err = context.Canceled
		close(fl.done)
	}
	return fl
}

// Wait returns the result of the work, or the error of ctx if ctx ends first.
func (fl *Flight) Wait(ctx context.Context) error { return fl.WaitUntil(ctx, Never) }

// WaitUntil is Wait with a deadline on the clock of the work.
func (fl *Flight) WaitUntil(ctx context.Context, deadline time.Time) error {
	switch fl.clock.Wait(ctx, deadline, fl.done) {
	case Canceled:
		return ctx.Err()
	case TimeUp:
		return context.DeadlineExceeded
	}
	return fl.err
}

// Len returns how many pieces of work are in progress.
func (f *Flights[K]) Len() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.open)
}
