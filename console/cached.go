package console

import (
	"context"
	"sync"
	"time"
)

// cached is an answer of the leader that all visitors share. It is kept for ten times as long as it took, so open pages cost the
// leader of a large cluster a tenth of a core, and those of a small one are fresh.
type cached[T any] struct {
	fetch func(context.Context) (T, error)

	mu    sync.Mutex
	value T
	until time.Time
}

// get returns a value that the caller does not change.
func (c *cached[T]) get(ctx context.Context) (value T, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if begun := time.Now(); !begun.Before(c.until) {
		if value, err = c.fetch(ctx); err != nil {
			return value, err
		}
		c.value, c.until = value, begun.Add(min(10*time.Since(begun), 15*time.Second))
	}
	return c.value, nil
}
