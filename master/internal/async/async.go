package async

import (
	"context"
	"sync"
	"sync/atomic"
)

// Each calls do for 0 to n-1, with a bounded number of calls in parallel, and waits for all calls.
func Each(clock Clock, n int, do func(i int)) {
	if n == 0 {
		return
	}
	var begun, ended atomic.Int64
	done := make(chan struct{})
	for range min(n, ordersAtOnce) {
		clock.Go(func() {
			for i := begun.Add(1); i <= int64(n); i = begun.Add(1) {
				do(int(i - 1))
				if ended.Add(1) == int64(n) {
					close(done)
				}
			}
		})
	}
	clock.Wait(context.Background(), Never, done)
}

// ordersAtOnce bounds the commands in flight for one growth or deletion.
const ordersAtOnce = 32

// Kick requests work without blocking. It does nothing if a request is already pending.
func Kick(ask chan<- struct{}) {
	select {
	case ask <- struct{}{}:
	default:
	}
}

// News wakes callers that wait for a heartbeat to change the topology.
type News struct {
	mu   sync.Mutex
	next chan struct{} // closed by the next Tell; nil while nobody waits
}

// Wait returns a channel that the next Tell closes.
func (n *News) Wait() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.next == nil {
		n.next = make(chan struct{})
	}
	return n.next
}

// Tell wakes all waiters.
func (n *News) Tell() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.next != nil {
		close(n.next)
		n.next = nil
	}
}
