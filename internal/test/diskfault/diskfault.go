// Package diskfault makes the calls of a store fail or hang, for stores that do not use package vfs.
package diskfault

import (
	"errors"
	"sync"
	"syscall"
)

// ErrHang is the fault of a disk on which no call returns.
var ErrHang = errors.New("calls hang")

// Switch is the state of one disk. The zero value works.
type Switch struct {
	mu     sync.Mutex
	fault  error
	healed chan struct{}
}

// Set begins a fault: ErrHang, or the error of calls. Reads work on a disk that is full or read-only.
func (s *Switch) Set(fault error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault, s.healed = fault, make(chan struct{})
}

// Heal ends the fault. Calls that hang then succeed.
func (s *Switch) Heal() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fault != nil {
		s.fault = nil
		close(s.healed)
	}
}

// Call stands before each call of the store.
func (s *Switch) Call(write bool) error {
	s.mu.Lock()
	fault, healed := s.fault, s.healed
	s.mu.Unlock()
	switch {
	case errors.Is(fault, ErrHang):
		<-healed
		return nil
	case !write && (errors.Is(fault, syscall.ENOSPC) || errors.Is(fault, syscall.EROFS)):
		return nil
	}
	return fault
}
