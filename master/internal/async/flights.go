package async

import (
	"context"
	"sync"
)

// Flights makes concurrent callers with one wish share one piece of work. jobs is set before use and counts
// the work under way.
type Flights[K comparable] struct {
	Jobs *Jobs

	mu   sync.Mutex
	open map[K]*Flight
}

// Flight is work under way.
type Flight struct {
	done chan struct{}
	err  error // set before done is closed
}

// Start begins the work unless it is under way for this key, and returns it either way. It fails with
// context.Canceled when jobs takes no more.
func (f *Flights[K]) Start(key K, work func() error) *Flight {
	f.mu.Lock()
	defer f.mu.Unlock()
	if fl := f.open[key]; fl != nil {
		return fl
	}
	if f.open == nil {
		f.open = map[K]*Flight{}
	}
	fl := &Flight{done: make(chan struct{})}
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

// Wait returns the outcome of the work, or the error of ctx when that ends first.
func (fl *Flight) Wait(ctx context.Context) error {
	select {
	case <-fl.done:
		return fl.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Len returns how many pieces of work are under way.
func (f *Flights[K]) Len() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.open)
}
