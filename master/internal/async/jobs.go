package async

import "sync"

// Jobs are goroutines that end with their owner. Clock must be set before use.
type Jobs struct {
	Clock Clock
	wg    sync.WaitGroup

	mu     sync.Mutex
	closed bool
}

// Start runs work in a new goroutine. After Close it runs nothing and returns false.
func (j *Jobs) Start(work func()) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.closed {
		return false
	}
	j.wg.Add(1)
	j.Clock.Go(func() {
		defer j.wg.Done()
		work()
	})
	return true
}

// Close refuses new jobs and waits for the running jobs.
func (j *Jobs) Close() {
	j.mu.Lock()
	j.closed = true
	j.mu.Unlock()
	j.wg.Wait()
}
