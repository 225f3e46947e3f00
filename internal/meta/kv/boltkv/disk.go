package boltkv

import (
	"fmt"
	"sync/atomic"
	"time"

	"weed/filer/store"
	"weed/internal/disk"
)

const (
	// hungAppend is how long one write to the log may take before the store is not ready. Changes keep waiting, because there is no other copy.
	hungAppend = 10 * time.Second
	// probeAfter is how long the outcome of the last write to the log counts. After that, Stalled has the log written, and waits probeWait for it.
	probeAfter, probeWait = 2 * time.Second, 100 * time.Millisecond
)

// logWrites is what the writes to the log say about the disk.
type logWrites struct {
	began atomic.Pointer[time.Time] // of the write that is in flight
	last  atomic.Pointer[writeOutcome]
}

type writeOutcome struct {
	at     time.Time
	broken error // nil unless the disk needs a repair
}

// watch runs a write.
func (w *logWrites) watch(write func() error) error {
	w.began.Store(new(time.Now()))
	defer w.began.Store(nil)
	err := write()
	outcome := &writeOutcome{at: time.Now()}
	if disk.StateOf(err).Broken() {
		outcome.broken = err
	}
	w.last.Store(outcome)
	return err
}

// Stalled returns an error while changes fail or wait because of the disk. Reads may still work, from memory.
func (e *Engine) Stalled() error {
	select {
	case <-e.groupStall():
		return ErrStalled
	default:
	}
	if last := e.writes.last.Load(); e.cfg.propose == nil && (last == nil || time.Since(last.at) > probeAfter) {
		e.probe() // a server that is not ready gets no changes that could show the end of the failure
	}
	if began := e.writes.began.Load(); began != nil && time.Since(*began) > hungAppend {
		return fmt.Errorf("%w: %w: a write to %s has not returned", store.ErrUnavailable, store.ErrDiskFailed, e.dir)
	}
	if last := e.writes.last.Load(); last != nil && last.broken != nil {
		return fmt.Errorf("%w: %w: %w", store.ErrUnavailable, store.ErrDiskFailed, last.broken)
	}
	return nil
}

// probe has the committer write the end of the log again, which changes no record.
func (e *Engine) probe() {
	done, late := make(chan struct{}), time.After(probeWait)
	select {
	case e.tasks <- func() {
		defer close(done)
		_ = e.writes.watch(e.journal.writeEnd) // Stalled reports it
	}:
	case <-late:
		return
	}
	select {
	case <-done:
	case <-late:
	}
}
