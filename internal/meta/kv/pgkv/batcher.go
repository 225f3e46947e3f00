package pgkv

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"weed/filer/store"
)

const (
	batchUpdates = 64
	batchBytes   = 8 << 20
)

// batcher commits the updates that arrive during one commit in the next one. That saves round trips and syncs. It also keeps the
// uploads of one process from conflicting with each other over the row of their reservation.
type batcher struct {
	engine *Engine
	wake   chan struct{}

	mu      sync.Mutex
	waiting []*update
	stopped bool
}

// submit returns the outcome of the commit. If that is nil, u.err is the outcome of the update itself.
func (b *batcher) submit(u *update) error {
	u.done = make(chan struct{})
	b.mu.Lock()
	if b.stopped {
		b.mu.Unlock()
		return store.ErrClosed
	}
	b.waiting = append(b.waiting, u)
	b.mu.Unlock()
	select {
	case b.wake <- struct{}{}:
	default:
	}
	select {
	case <-u.done:
		return u.commitErr
	case <-u.ctx.Done():
		return fmt.Errorf("%w: %w", store.ErrUnavailable, u.ctx.Err())
	}
}

func (b *batcher) run() {
	for {
		select {
		case <-b.wake:
		case <-b.engine.life.Done():
			b.failWaiting(store.ErrClosed)
			return
		}
		for batch := b.next(); len(batch) > 0; batch = b.next() {
			err := b.engine.run(context.Background(), batch)
			finish(batch, err)
			if errors.Is(err, store.ErrUnavailable) { // otherwise each batch would wait for its own timeout
				b.failWaiting(err)
			}
		}
	}
}

func (b *batcher) next() []*update {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting = slices.DeleteFunc(b.waiting, func(u *update) bool { return u.ctx.Err() != nil })
	n := 0
	for bytes := 0; n < min(len(b.waiting), batchUpdates) && bytes < batchBytes; n++ {
		bytes += b.waiting[n].cost.Bytes
	}
	batch := slices.Clone(b.waiting[:n])
	b.waiting = slices.Delete(b.waiting, 0, n)
	return batch
}

func (b *batcher) failWaiting(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	finish(b.waiting, err)
	b.waiting, b.stopped = nil, errors.Is(err, store.ErrClosed)
}

// finish reports the outcome of a commit.
func finish(batch []*update, commit error) {
	for _, u := range batch {
		u.commitErr = commit
		close(u.done)
	}
}
