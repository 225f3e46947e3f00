package bolt

import (
	"bytes"
	"sync"

	"go.etcd.io/bbolt"
)

// maxIdleSnapshots bounds those that wait for a reader. A read is short, so there are about as many at once as processors.
const maxIdleSnapshots = 64

// file is the bbolt file. It changes only when a log is full, so readers pass its read transactions on to each other. To begin one
// and open its buckets costs more than the look-up that follows.
type file struct {
	*bbolt.DB

	mu      sync.Mutex
	idle    []*snapshot
	writers int    // calls of Update and Close in flight
	writes  uint64 // such calls that have ended
}

// A snapshot is a read transaction, for one reader at a time.
type snapshot struct {
	tx      *bbolt.Tx
	writes  uint64                 // of the file, before it began
	cursors [buckets]*bbolt.Cursor // of get; nil until one is needed
}

// borrow returns a snapshot that shows every Update that has ended.
func (f *file) borrow() (*snapshot, error) {
	f.mu.Lock()
	if last := len(f.idle) - 1; last >= 0 {
		s := f.idle[last]
		f.idle = f.idle[:last]
		f.mu.Unlock()
		return s, nil
	}
	writes := f.writes
	f.mu.Unlock()
	tx, err := f.Begin(false)
	if err != nil {
		return nil, err
	}
	return &snapshot{tx: tx, writes: writes}, nil
}

// giveBack ends the use of a snapshot and of all values that it has returned.
func (f *file) giveBack(s *snapshot) {
	f.mu.Lock()
	keep := f.writers == 0 && s.writes == f.writes && len(f.idle) < maxIdleSnapshots
	if keep {
		f.idle = append(f.idle, s)
	}
	f.mu.Unlock()
	if !keep {
		s.end()
	}
}

// Update is that of bbolt.
func (f *file) Update(do func(*bbolt.Tx) error) error {
	return f.write(func() error { return f.DB.Update(do) })
}

// Close is that of bbolt.
func (f *file) Close() error { return f.write(f.DB.Close) }

// write keeps no idle snapshot while do runs: bbolt waits for all transactions before it maps a longer file, or closes it.
func (f *file) write(do func() error) error {
	f.mu.Lock()
	f.writers++
	idle := f.idle
	f.idle = nil
	f.mu.Unlock()
	for _, s := range idle {
		s.end()
	}
	err := do()
	f.mu.Lock()
	f.writers--
	f.writes++
	f.mu.Unlock()
	return err
}

func (s *snapshot) end() { _ = s.tx.Rollback() } // it has only read

func (s *snapshot) cursor(b bucket) *bbolt.Cursor {
	if s.cursors[b] == nil {
		s.cursors[b] = s.tx.Bucket(bucketNames[b]).Cursor()
	}
	return s.cursors[b]
}

// get returns a value, nil if there is none. Bucket.Get would make a cursor each time.
func (s *snapshot) get(b bucket, key []byte) []byte {
	if k, v := s.cursor(b).Seek(key); bytes.Equal(k, key) {
		return v
	}
	return nil
}
