package keyring

import "sync"

// A memo keeps what was worked out for the records of one revision. The zero value is empty, and it may be used concurrently.
type memo[T any] struct{ byName sync.Map }

func (m *memo[T]) find(name string) (value T, found bool) {
	kept, _ := m.byName.Load(name)
	value, found = kept.(T)
	return value, found
}

// get may call work twice for concurrent callers, but all get the same value.
func (m *memo[T]) get(name string, work func() T) T {
	value, found := m.find(name)
	if !found {
		m.byName.LoadOrStore(name, work())
		value, _ = m.find(name)
	}
	return value
}
