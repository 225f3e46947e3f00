package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"

	"go.etcd.io/bbolt"
	boltErrors "go.etcd.io/bbolt/errors"

	"weed/filer/store"
)

// maxIdleSnapshots bounds those that wait for a reader. A read is short, so there are about as many at once as processors.
const maxIdleSnapshots = 64

// file is the bbolt file. It changes only when a log is full, so readers pass its read transactions on to each other. To begin one
// and open its buckets costs more than the look-up that follows.
type file struct {
	*bbolt.DB
	path      string
	raw       io.ReaderAt // the descriptor that bbolt uses
	pageBytes uint64

	damage    atomic.Pointer[error] // the first that was found
	orphan    atomic.Uint64         // the id of a directory that has rows but does not exist; 0 if none is known
	misplaced error                 // damage that no walk can find; set before the store opens

	mu      sync.Mutex
	idle    []*snapshot
	writers int    // calls of Update and Close in flight
	writes  uint64 // such calls that have ended
}

// openFile opens the file, which is created if it does not exist.
func openFile(path string, noSync bool) (*file, error) {
	f := &file{path: path}
	err := f.guard(func() (err error) {
		f.DB, err = bbolt.Open(path, 0o644, &bbolt.Options{Timeout: lockWait, NoSync: noSync, FreelistType: bbolt.FreelistMapType,
			InitialMmapSize: mappedBytes, OpenFile: func(name string, flag int, perm os.FileMode) (*os.File, error) {
				raw, err := os.OpenFile(name, flag, perm)
				f.raw = raw
				return raw, err
			}})
		return err
	})
	switch {
	case errors.Is(err, boltErrors.ErrTimeout):
		return nil, fmt.Errorf("open %s: %w", path, ErrInUse)
	case errors.Is(err, store.ErrDamaged):
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	f.pageBytes = uint64(f.Info().PageSize)
	return f, nil
}

// A snapshot is a read transaction, for one reader at a time.
type snapshot struct {
	db     *file
	tx     *bbolt.Tx
	writes uint64 // of the file, before it began

	// Filled when they are needed.
	cursors   [buckets]*bbolt.Cursor // of get
	roots     map[string]*treePage   // by the name of the bucket
	bucketIDs map[uint64]bool        // see hasBucket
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
	return &snapshot{db: f, tx: tx, writes: writes}, nil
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
	return f.write(func() error {
		return f.guard(func() error { return f.DB.Update(do) })
	})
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

func (s *snapshot) sequence(b bucket) uint64 { return s.cursor(b).Bucket().Sequence() }

// get returns a value, nil if there is none. Bucket.Get would make a cursor each time.
func (s *snapshot) get(b bucket, key []byte) []byte {
	if k, v := s.cursor(b).Seek(key); bytes.Equal(k, key) {
		return v
	}
	return nil
}

// find is get for a file that may be damaged. Checked pages would double the cost of a read, so find uses them only when damage is known.
func (s *snapshot) find(b bucket, key []byte) ([]byte, error) {
	if s.db.knownDamage() == nil {
		value := s.get(b, key)
		if len(value) > 2*store.MaxValueBytes {
			return nil, s.db.damaged(fmt.Sprintf("key %.80q has a value of %d bytes", key, len(value)))
		}
		return value, nil
	}
	root, err := s.root(bucketNames[b])
	if err != nil {
		return nil, err
	}
	if value := s.pages().rescue(root, key, 0); value != nil {
		return value, nil
	}
	// The key is missing only if the pages where it would be are sound.
	c := s.walk(b)
	c.seek(string(key))
	return nil, c.err
}
