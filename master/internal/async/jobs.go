package async

import "sync"

// Jobs are goroutines that end with their owner. The zero value takes some.
type Jobs struct {
	wg sync.WaitGroup

	mu     sync.Mutex
	closed bool
}

// Start runs work in a goroutine of its own; it is false, and nothing runs, after close.
func (j *Jobs) Start(work func()) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.closed {
		return false
	}
	j.wg.Go(work)
	return true
}

// Close takes no more jobs and waits for those that run.
func (j *Jobs) Close() {
	j.mu.Lock()
	j.closed = true
	j.mu.Unlock()
	j.wg.Wait()
}
