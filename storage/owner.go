package storage

import (
	"fmt"
	"sync"
)

// Owner is the one that writes to a volume. Compactions and repairs run beside it, and go by it for the short moments in
// which they need the log for themselves. A volume has none while only a tool works on it.
type Owner interface {
	// Post has a task run while nobody else uses the Log, after those posted before. It returns false if the owner has
	// stopped: then the task never runs.
	Post(task func()) bool
	// MayCompact returns why the log may not be compacted up to a log offset now, nil if it may. It is asked when a
	// compaction begins, and again before the new log takes the place of the old one; the error ends it. Then all below the
	// offset must be committed for good: it is not truncated any more. It is called in a task.
	MayCompact(floor int64) error
	// Compacted says that the log is that of an Origin now, and whether the disk has failed at the end of that. It is called
	// in a task.
	Compacted(o Origin, failure error)
	// Stop decides what waits to be written, and returns when the owner will not use the Log any more.
	Stop()
}

// Own gives the end of the log to an owner, which is asked from then on. A volume has one at most.
func (v *Volume) Own(o Owner) *Log {
	v.owner.Store(&o)
	return v.log
}

// exclusively runs a part of a compaction or of a repair that needs the log for itself. The error is its own, or ErrClosed.
func (v *Volume) exclusively(do func() error) error {
	result := make(chan error, 1)
	if !(*v.owner.Load()).Post(func() { result <- do() }) {
		return fmt.Errorf("volume %d: %w", v.id, ErrClosed)
	}
	return <-result
}

// nobody is the owner of a volume that only a tool has open.
type nobody struct {
	mu      sync.Mutex // held by the one that uses the log; guards stopped
	stopped bool
}

func (n *nobody) Post(task func()) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.stopped {
		task()
	}
	return !n.stopped
}

func (n *nobody) MayCompact(int64) error  { return nil }
func (n *nobody) Compacted(Origin, error) {}

func (n *nobody) Stop() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stopped = true
}
