package backup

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

// meter applies a Pace to one step. It may be used concurrently.
type meter struct {
	Pace
	step  string
	total int64
	pacer pause.Pacer

	mu   sync.Mutex
	done int64
}

func (p Pace) begin(step string, total int64) *meter {
	m := &meter{Pace: p, step: step, total: total, pacer: pause.Pacer{BytesPerSecond: p.BytesPerSecond, Credit: time.Second / 10}}
	m.skip(0)
	return m
}

// skip counts bytes that need no work.
func (m *meter) skip(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.done += bytes; m.total >= 0 {
		m.total = max(m.total, m.done)
	}
	if m.Progress != nil {
		m.Progress(m.step, m.done, m.total)
	}
}

// add counts bytes that were moved, and waits until the rate allows more.
func (m *meter) add(ctx context.Context, bytes int64) error {
	if m.skip(bytes); m.BytesPerSecond == 0 {
		return ctx.Err()
	}
	// The second call waits for the bytes of the first, which have been moved already.
	return cmp.Or(m.pacer.Wait(ctx, int(bytes)), m.pacer.Wait(ctx, 0))
}

// reader counts what is read from r.
func (m *meter) reader(ctx context.Context, r io.Reader) *meteredReader {
	return &meteredReader{r: r, add: func(n int) error { return m.add(ctx, int64(n)) }}
}

type meteredReader struct {
	r   io.Reader
	add func(int) error
	// failure is the error of r. Whoever reads may report only that the body has ended early.
	failure atomic.Pointer[error]
}

func (r *meteredReader) Read(p []byte) (int, error) {
	n, err := r.r.Read(p)
	if err != nil && err != io.EOF {
		r.failure.Store(&err)
	}
	return n, cmp.Or(err, r.add(n))
}

// explain returns the reader's own failure in place of its consequence.
func (r *meteredReader) explain(err error) error {
	if failure := r.failure.Load(); failure != nil {
		return *failure
	}
	return err
}
