// Package bolt is the filer's embedded store: one bbolt file, used by one filer at a time.
//
// It owns the file, two logs, and one goroutine, the committer. The committer makes all changes that wait at a moment
// one transaction, and appends that to a log: they share its sync, and are durable with it. What is in a log is kept in
// memory, too, where reads find it over what is in the file. When a log is full, the other one takes its turn, and all
// that it holds goes into the file as one transaction, which costs far less than many small ones. A change is checked
// before it touches anything, so one that fails leaves no trace in the transaction that it shares. Reads see one moment,
// and only what is durable.
//
// The logs are bounded: changes wait while both are full. After a crash Open puts what they hold into the file. A
// transaction that was torn by the crash ends them; one that is damaged with later ones behind it is an error, and
// nothing is touched then.
//
// The store opens on a full disk and serves reads and deletions (space.go). A damaged file opens if it can, serves what is sound,
// and takes no changes (check.go).
//
// FORMAT.md tells the buckets of the file and the records of the logs. A rename moves one key, whatever is below it.
//
//	s, err := bolt.Open(dir, store.Options{FIDs: filer.FIDs})
package bolt

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"weed/filer/store"
	"weed/internal/reserve"
	"weed/internal/vfs"
)

// ErrInUse says that another process has the store open.
var ErrInUse = errors.New("another filer uses it: stop that or choose another directory")

const (
	fileName    = "filer.db"
	rootID      = 1
	lockWait    = 2 * time.Second // a filer that ends gives its port back first, and then writes down what it has
	maxKeyBytes = 1024            // of claims' IDs and settings' names
	mappedBytes = 256 << 20       // addresses for the file to grow into: mapping it anew copies what a transaction has in hand
	format      = 2               // the same as 1, with a log
	formatS3    = 4               // the same as 2, with S3 buckets. In 3 the bodies of their rows are under the rows' names
)

var (
	metaBucket = []byte("meta")
	formatKey  = []byte("format")
	doneKey    = []byte("done")
	saltKey    = []byte("salt")
)

// Store is a store.Store on one bbolt file and its logs.
type Store struct {
	cfg     config
	dir     string
	db      *file
	opts    store.Options
	changes chan *change
	flushed chan error    // of the frozen generation
	quit    chan struct{} // closed by Close
	once    sync.Once
	group   sync.WaitGroup
	closing error
	reserve *reserve.File

	checking chan struct{} // holds a token while Check runs

	raising sync.Mutex
	raised  bool // the file is marked with formatS3

	roomy    atomic.Bool // see TakesContents
	unlisted atomic.Bool // the file's last transaction has left out the list of free pages

	// Changed by the committer alone, which holds mu meanwhile.
	mu     sync.RWMutex
	active *generation // what is durable in the log that is written to
	frozen *generation // what is on its way into the file; nil if there is nothing
	floors floors

	// Used by the committer alone.
	journal  *journal
	flushing bool // frozen is being written; its outcome comes by flushed
	space    space
}

var (
	_ store.ContentStore = (*Store)(nil)
	_ store.Checker      = (*Store)(nil)
)

// config is what tests and yardsticks change.
type config struct {
	disk         vfs.FS // of the logs
	logBytes     int64
	reserveBytes int64                   // 0: no reserve, and additions are tried however full the disk is
	listed       int                     // free pages of the file, up to which every transaction writes the list of them
	plain        bool                    // without logs: each change is a transaction of the file
	noSync       bool                    // the file's transactions need not survive a crash of the machine
	fault        func(*generation) error // called before a generation is written into the file
}

// Open opens the store in a directory, which is made if it is not there. One that another process uses is an error, and
// so are logs that have lost something that was durable.
func Open(dir string, opts store.Options) (*Store, error) {
	return openWith(dir, opts, config{disk: vfs.OS, logBytes: logBytes, reserveBytes: reserveBytes, listed: listedPages})
}

// OpenPlain opens a store that makes each change one transaction of the file, without its logs. It is a yardstick: as
// safe as the other, and slower.
func OpenPlain(dir string, opts store.Options) (*Store, error) {
	return openWith(dir, opts, config{disk: vfs.OS, logBytes: logBytes, listed: listedPages, plain: true})
}

func openWith(dir string, opts store.Options, cfg config) (*Store, error) {
	if err := makeDir(cfg.disk, dir); err != nil {
		return nil, fmt.Errorf("make the store's directory: %w", err)
	}
	db, err := openFile(filepath.Join(dir, fileName), cfg.noSync)
	if err != nil {
		return nil, withAdvice(err)
	}
	s := &Store{cfg: cfg, dir: dir, db: db, opts: opts, changes: make(chan *change, maxBatch), flushed: make(chan error, 1),
		quit: make(chan struct{}), checking: make(chan struct{}, 1),
		reserve: reserve.New(cfg.disk, filepath.Join(dir, reserveName), cfg.reserveBytes)}
	done, salt, err := s.prepare()
	if err == nil {
		err = s.recover(done, salt)
	}
	if err != nil {
		return nil, withAdvice(errors.Join(err, db.Close()))
	}
	s.lookAtSpace()
	s.group.Go(s.commit)
	return s, nil
}

// withAdvice adds what to do about a file that is too damaged to open.
func withAdvice(err error) error {
	if !errors.Is(err, store.ErrDamaged) {
		return err
	}
	return fmt.Errorf("%w: restore the directory from a backup, or start with an empty directory and run fs.meta.load", err)
}

// makeDir makes a directory and those above it durably: what is in it can't outlive its name.
func makeDir(disk vfs.FS, dir string) error {
	above := []string{filepath.Dir(dir)} // always: the one who made it may have had no time to sync
	for at := dir; ; at = filepath.Dir(at) {
		if _, err := disk.Stat(at); !errors.Is(err, os.ErrNotExist) {
			break
		}
		above = append(above, filepath.Dir(at))
	}
	if err := disk.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for i, parent := range above {
		// One that was there may be another user's.
		if err := disk.SyncDir(parent); err != nil && (i > 0 || !errors.Is(err, os.ErrPermission)) {
			return err
		}
	}
	return nil
}

// checkKey refuses what bbolt would fail on in the middle of a transaction.
func checkKey(what, key string) error {
	if key == "" || len(key) > maxKeyBytes {
		return fmt.Errorf("%s %.40q: its name has %d bytes, give 1 to %d", what, key, len(key), maxKeyBytes)
	}
	return nil
}

// add makes a change that needs space.
func (s *Store) add(ctx context.Context, size int, do func(*txn) error) error {
	return s.submit(ctx, size, true, do)
}

// change makes a change that frees space or leads to that. It works on a full disk, too.
func (s *Store) change(ctx context.Context, size int, do func(*txn) error) error {
	return s.submit(ctx, size, false, do)
}

// submit waits until do has been carried out and is durable.
func (s *Store) submit(ctx context.Context, size int, adds bool, do func(*txn) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	c := &change{do: do, size: size, adds: adds, done: make(chan struct{})}
	select {
	case <-s.quit:
		return store.ErrClosed
	default:
	}
	select {
	case s.changes <- c:
	case <-s.quit:
		return store.ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case <-c.done:
		return c.err
	case <-ctx.Done():
		return ctx.Err()
	case <-s.quit:
	}
	s.group.Wait() // the committer ends after what it has accepted
	select {
	case <-c.done:
		return c.err
	default:
		return store.ErrClosed
	}
}

// Ping implements store.Store.
func (s *Store) Ping(ctx context.Context) error {
	return s.view(ctx, func(*reader) error { return nil })
}

// Close implements store.Store.
func (s *Store) Close() error {
	s.once.Do(func() {
		close(s.quit)
		s.group.Wait()
		s.closing = errors.Join(s.closing, s.listPages(), s.journal.close(), s.db.Close())
	})
	return s.closing
}

func key64(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

// Setting implements store.Store.
func (s *Store) Setting(ctx context.Context, name string) (value []byte, version store.Version, err error) {
	err = s.view(ctx, func(r *reader) error {
		if v := r.get(settingsBucket, []byte(name)); v != nil {
			version, value = store.Version(binary.BigEndian.Uint64(v)), append([]byte{}, v[8:]...)
		}
		return nil
	})
	return value, version, err
}

// SetSetting implements store.Store.
func (s *Store) SetSetting(ctx context.Context, name string, was store.Version, value []byte) (store.Version, error) {
	var version store.Version
	if err := checkKey("setting", name); err != nil {
		return 0, err
	}
	value = bytes.Clone(value)
	err := s.add(ctx, len(value), func(t *txn) error {
		var now uint64
		if v := t.get(settingsBucket, []byte(name)); v != nil {
			now = binary.BigEndian.Uint64(v)
		}
		if now != uint64(was) {
			return fmt.Errorf("setting %s: %w", name, store.ErrConflict)
		}
		next := t.next()
		version = store.Version(next)
		t.put(settingsBucket, name, append(key64(next), value...))
		return nil
	})
	if err != nil {
		return 0, err
	}
	return version, nil
}
