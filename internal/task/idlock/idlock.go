// Package idlock has one lock for each key, so that work which is stuck on one key holds up no other key.
package idlock

import "sync"

// Locks is ready to use as its zero value. A key takes memory only while it is locked.
type Locks[K comparable] struct {
	mu   sync.Mutex
	held map[K]chan struct{} // closed at the unlock
}

// Lock waits for the lock of a key, and returns the function that unlocks it.
func (l *Locks[K]) Lock(key K) (unlock func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for free := l.held[key]; free != nil; free = l.held[key] {
		l.mu.Unlock()
		<-free
		l.mu.Lock()
	}
	if l.held == nil {
		l.held = map[K]chan struct{}{}
	}
	free := make(chan struct{})
	l.held[key] = free
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.held, key)
		close(free)
	}
}
