// Package pace bounds the speed of long work, and shows its progress.
package pace

import (
	"cmp"
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/task/pause"
)

// Pace bounds the speed of long work, and shows its progress. The zero value does neither.
type Pace struct {
	BytesPerSecond int64
	// Progress is called with the bytes that a step has done. total is negative if it is unknown.
	Progress func(step string, done, total int64)
}

// Meter applies a Pace to one step. It may be used concurrently.
type Meter struct {
	Pace
	step  string
	total int64
	pacer pause.Pacer

	mu   sync.Mutex
	done int64
}

// Begin starts a step. total is negative if it is unknown.
func (p Pace) Begin(step string, total int64) *Meter {
	m := &Meter{Pace: p, step: step, total: total, pacer: pause.Pacer{BytesPerSecond: p.BytesPerSecond, Credit: time.Second / 10}}
	m.Skip(0)
	return m
}

// Skip counts bytes that need no work.
func (m *Meter) Skip(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.done += bytes; m.total >= 0 {
		m.total = max(m.total, m.done)
	}
	if m.Progress != nil {
		m.Progress(m.step, m.done, m.total)
	}
}

// Add counts bytes that were moved, and waits until the rate allows more.
func (m *Meter) Add(ctx context.Context, bytes int64) error {
	if m.Skip(bytes); m.BytesPerSecond == 0 {
		return ctx.Err()
	}
	// The second call waits for the bytes of the first, which have been moved already.
	return cmp.Or(m.pacer.Wait(ctx, int(bytes)), m.pacer.Wait(ctx, 0))
}

// Reader counts what is read from r.
func (m *Meter) Reader(ctx context.Context, r io.Reader) *Reader {
	return &Reader{r: r, add: func(n int) error { return m.Add(ctx, int64(n)) }}
}

// Reader is a reader with a Meter.
type Reader struct {
	r   io.Reader
	add func(int) error
	// failure is the error of r. Whoever reads may report only that the body has ended early.
	failure atomic.Pointer[error]
}

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (int, error) {
	n, err := r.r.Read(p)
	if err != nil && err != io.EOF {
		r.failure.Store(&err)
	}
	return n, cmp.Or(err, r.add(n))
}

// Explain returns the reader's own failure in place of its consequence.
func (r *Reader) Explain(err error) error {
	if failure := r.failure.Load(); failure != nil {
		return *failure
	}
	return err
}
