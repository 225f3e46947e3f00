package async

import "sync"

// Each calls do for 0 to n-1, in parallel within bounds, and waits.
func Each(n int, do func(i int)) {
	var wg sync.WaitGroup
	slots := make(chan struct{}, ordersAtOnce)
	for i := range n {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			do(i)
		})
	}
	wg.Wait()
}

// ordersAtOnce bounds the commands in flight for one growth or deletion.
const ordersAtOnce = 32

// Kick asks for work; one that has been asked for and not begun is enough.
func Kick(ask chan<- struct{}) {
	select {
	case ask <- struct{}{}:
	default:
	}
}

// News wakes callers that wait for a heartbeat to change the topology.
type News struct {
	mu   sync.Mutex
	next chan struct{} // closed by the next one; nil while nobody waits
}

// Wait returns a channel that is closed by the next tell.
func (n *News) Wait() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.next == nil {
		n.next = make(chan struct{})
	}
	return n.next
}

// Tell wakes all that wait.
func (n *News) Tell() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.next != nil {
		close(n.next)
		n.next = nil
	}
}
